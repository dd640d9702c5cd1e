//! When which of some alternatives gets a [trial](super), and for how long. Times are in microseconds.
//!
//! Trials have a share of 1/s of the time that the statement's own plan takes. The one with the least budget is next, and if it
//! does not end within that, its budget doubles. Of k alternatives, let one take b. Its last budget is below 2b, and none has been
//! larger, so all trials have taken less than 4kb when it ends: the own plan is given up after 4skb. If none is better, they add 1/s.
//!
//! The share is small, unless the own plan drops nearly all that it finds, and takes longer than in the runs in which it ended first.

/// The first budget of an alternative.
const BUDGET_MIN_US: u64 = 100;

/// The s of the small share. All others divide it.
const SHARE_SMALL: u64 = 64;

/// A run is unusual once it has taken so many times as long as any in which the own plan ended first.
const UNUSUAL: u64 = 4;

/// The alternative that ended first the last time is tried whenever the own plan has taken so many times its budget, beside any share.
const LEAD_OVER_WINNER: u64 = 4;

/// What a run leaves to the next.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Learnt {
    /// The trial that ended, with a little more than it took as its budget.
    winner: Option<Trial>,
    /// The longest time after which the own plan has ended since, in spite of trials.
    usual_us: u64,
    /// By how much trials have exceeded their share. Planning cannot be cut short, nor can the reading of a list.
    owed_us: u64,
}

impl Learnt {
    /// That before the first run. Listing the alternatives will take about twice as long as planning did, which is saved up first.
    pub(super) fn after_planning(took_us: u64) -> Self {
        Self {
            owed_us: took_us.saturating_mul(2),
            ..Self::default()
        }
    }
}

/// An alternative by its place, with its budget.
#[derive(Clone, Copy, Debug)]
pub(super) struct Trial {
    pub(crate) place: usize,
    pub(super) budget_us: u64,
}

/// That of one run.
pub(super) struct Schedule {
    /// The s of its large share.
    share: u64,
    learnt: Learnt,
    /// The trial that has ended.
    winner: Option<Trial>,
    /// The next trial of the last winner.
    favourite: Option<Trial>,
    /// The next trial of each alternative.
    trials: Vec<Trial>,
    /// The time of the own plan, and what that has earned in units of the small share.
    own_us: u64,
    earned: u64,
    /// What trials and their planning have taken.
    pub(super) spent_us: u64,
    /// How many trials there were.
    pub(crate) count: u64,
}

impl Schedule {
    pub(crate) const fn new(share: u64, learnt: Learnt) -> Self {
        Self {
            share,
            learnt,
            winner: None,
            favourite: learnt.winner,
            trials: Vec::new(),
            own_us: 0,
            earned: 0,
            spent_us: 0,
            count: 0,
        }
    }

    /// Adds an alternative that is known to take so long at least.
    pub(crate) fn add(&mut self, place: usize, least_us: u64) {
        let budget_us = least_us.max(BUDGET_MIN_US);
        self.trials.push(Trial { place, budget_us });
    }

    /// The own plan has taken so long by now.
    pub(super) fn advance(&mut self, own_us: u64, is_wasteful: bool) {
        let passed_us = own_us.saturating_sub(self.own_us);
        let unusual_us = own_us
            .saturating_sub(UNUSUAL * self.learnt.usual_us)
            .min(passed_us);
        self.own_us += passed_us;
        self.earned += passed_us;
        if is_wasteful {
            self.earned += unusual_us * (SHARE_SMALL / self.share - 1);
        }
    }

    /// Whether there is time for the shortest trial.
    pub(super) fn has_time(&self) -> bool {
        self.excess_us(BUDGET_MIN_US) == 0
    }

    /// The trial that is due.
    pub(super) fn due(&self) -> Option<Trial> {
        let favourite = self
            .favourite
            .filter(|trial| trial.budget_us <= self.own_us / LEAD_OVER_WINNER);
        let least = self.trials.iter().min_by_key(|trial| trial.budget_us);
        favourite.or(least
            .copied()
            .filter(|trial| self.excess_us(trial.budget_us) == 0))
    }

    /// A trial did not end within its budget.
    pub(crate) fn lost(&mut self, trial: Trial, took_us: u64) {
        let is_done = |next: &Trial| next.place == trial.place && next.budget_us <= trial.budget_us;
        self.learnt.winner.take_if(|winner| is_done(winner));
        for next in self
            .trials
            .iter_mut()
            .chain(&mut self.favourite)
            .filter(|next| is_done(next))
        {
            next.budget_us = trial.budget_us.max(took_us).saturating_mul(2);
        }
    }

    /// A trial ended with an error.
    pub(super) fn failed(&mut self, trial: Trial) {
        self.lost(trial, u64::MAX);
    }

    /// A trial has ended.
    pub(super) fn won(&mut self, trial: Trial, took_us: u64) {
        let budget_us = BUDGET_MIN_US.max(took_us + took_us / 4);
        self.winner = Some(Trial { budget_us, ..trial });
    }

    /// What is left to the next run.
    pub(super) fn learnt(&self) -> Learnt {
        if self.winner.is_some() {
            return Learnt {
                winner: self.winner,
                ..Learnt::default()
            };
        }
        // A run in which none was tried tells nothing of what is usual.
        let tried_us = if self.count > 0 { self.own_us } else { 0 };
        Learnt {
            usual_us: self.learnt.usual_us.max(tried_us),
            owed_us: self.excess_us(0),
            ..self.learnt
        }
    }

    /// By how much trials would be beyond their share with so much more.
    fn excess_us(&self, more_us: u64) -> u64 {
        let all_us = (self.learnt.owed_us + self.spent_us).saturating_add(more_us);
        all_us.saturating_sub(self.earned / SHARE_SMALL)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    const SHARE: u64 = 4;

    /// A statement whose runs are simulated.
    #[derive(Default)]
    struct Statement {
        learnt: Learnt,
        is_productive: bool,
        /// By how much a trial that is cut short exceeds its budget.
        late_us: u64,
    }

    impl Statement {
        /// A run whose plans take so long. Gives what the own plan and the trials took, and whether one has won.
        fn run(&mut self, own_us: u64, others_us: &[u64]) -> (u64, u64, bool) {
            let mut schedule = Schedule::new(SHARE, self.learnt);
            (0..others_us.len()).for_each(|place| schedule.add(place, 0));
            let looks = std::iter::successors(Some(1), |now| Some(now + 1 + now / 1000));
            for now in looks.take_while(|now| *now < own_us) {
                schedule.advance(now, !self.is_productive);
                while let Some(trial) = schedule.due() {
                    let needed_us = others_us[trial.place];
                    schedule.count += 1;
                    if needed_us <= trial.budget_us {
                        schedule.won(trial, needed_us);
                        self.learnt = schedule.learnt();
                        return (now, schedule.spent_us + needed_us, true);
                    }
                    schedule.spent_us += trial.budget_us + self.late_us;
                    schedule.lost(trial, trial.budget_us + self.late_us);
                }
            }
            self.learnt = schedule.learnt();
            (own_us, schedule.spent_us, false)
        }
    }

    /// From a microsecond to hours.
    fn time() -> impl Strategy<Value = u64> {
        (0..24, 1..1000_u64).prop_map(|(shift, us)| us << shift)
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_run_is_near_to_its_own_plan_and_to_the_best(
            own_us in time(),
            others_us in prop::collection::vec(time(), 1..=12),
            is_productive: bool,
        ) {
            let best_us = *others_us.iter().min().unwrap().max(&BUDGET_MIN_US);
            let share = if is_productive { SHARE_SMALL } else { SHARE };
            let mut statement = Statement { is_productive, ..Statement::default() };
            let (first_us, trials_us, has_won) = statement.run(own_us, &others_us);
            prop_assert!(trials_us <= first_us / share);
            prop_assert!(first_us <= 4 * share * others_us.len() as u64 * best_us);

            let (second_us, trials_us, has_won_again) = statement.run(own_us, &others_us);
            prop_assert_eq!(has_won, has_won_again);
            match has_won {
                // The winner takes less than twice as long as the best.
                true => prop_assert!(second_us + trials_us <= 15 * best_us),
                false => prop_assert!(trials_us <= own_us / SHARE_SMALL),
            }
        }

        #[test]
        fn an_unusual_run_has_the_large_share_again(usual_us in time(), best_us in time()) {
            let mut statement = Statement::default();
            statement.run(usual_us, &[u64::MAX]);
            let (own_us, _, has_won) = statement.run(u64::MAX, &[best_us]);
            prop_assert!(has_won && own_us <= UNUSUAL * usual_us + 4 * SHARE * best_us.max(BUDGET_MIN_US));
        }

        #[test]
        fn what_trials_take_beyond_their_share_later_runs_spare(own_us in time(), late_us in time()) {
            let mut statement = Statement { is_productive: true, late_us, ..Statement::default() };
            let runs = (0..20).map(|_| statement.run(own_us, &[u64::MAX; 3]).1);
            prop_assert!(runs.sum::<u64>() <= 20 * own_us / SHARE_SMALL + late_us);
        }
    }

    #[test]
    fn a_winner_that_is_late_is_tried_again_and_one_that_has_become_slow_is_forgotten() {
        let mut statement = Statement::default();
        assert!(statement.run(10_000_000, &[10_000]).2);
        assert!(statement.run(101_000, &[20_000]).2);
        let [first, second] = [(); 2].map(|()| statement.run(201_000, &[u64::MAX]).1);
        assert!(
            (75_000..=75_000 + 201_000 / SHARE).contains(&first),
            "{first}"
        );
        assert!(second <= 201_000 / SHARE_SMALL, "{second}");
    }
}
