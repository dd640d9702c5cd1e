use super::*;
use crate::change::ExternalId;

/// Events of all kinds, each with other numbers of ids, labels and properties.
pub(crate) fn samples() -> impl Iterator<Item = Event> {
    (0..420_usize).map(|number| {
        let name = |at: usize| Arc::from("é".repeat((number + at) % 13));
        let id = |at: usize| ExternalId {
            space: name(at),
            id: "7".repeat((number + at) % 4).into(),
        };
        let time = |every: usize| (number % every == 1).then_some(SystemTime(number as i64));
        let values = [Value::Int(-70), Value::Null, Value::string("x")];
        let properties = (0..number % 4).map(name).zip(values).collect();
        let mode = [Mode::Create, Mode::Merge, Mode::Delete][number % 3];
        let place = Place {
            file: name(1),
            line: number as u64,
            column: number as u64 % 2,
        };
        let change = match number % 7 {
            0..=2 => Change::Node {
                key: (number % 5 > 0).then(|| id(0)),
                more_keys: (1..number % 5).map(id).collect(),
                labels: (0..number % 6).map(name).collect(),
                properties,
                mode,
            },
            3 | 4 => Change::Relationship {
                key: (number % 5 == 0).then(|| id(0)),
                type_name: name(0),
                start: id(1),
                end: id(2),
                properties,
                mode,
            },
            5 => Change::Schema { statement: name(0) },
            _ => {
                let (reason, text) = ("wrong".to_owned(), number.to_string());
                return Event::Reject(Reject {
                    place,
                    reason,
                    text,
                });
            }
        };
        Event::Item(Item {
            change,
            time: time(5),
            stated: Stated {
                valid_from: time(4),
                valid_to: time(8),
                source: (number % 11 == 0).then(|| name(2)),
            },
            place,
            text: (number % 9 > 0).then(|| "t".repeat(number % 3).into()),
        })
    })
}

#[test]
fn events_come_out_as_they_went_in() {
    let mut events = Events::default();
    for skipped in [0, 100] {
        let samples: Vec<_> = samples().skip(skipped).collect();
        for event in &samples {
            if matches!(event, Event::Reject(_)) {
                // A row that is found wrong when it is half read.
                let name = events.name_of("half");
                events.push_id(name, ["1", "2"]);
                events.push_property(name, Value::Int(1));
                events.push_label(name);
            }
            events.push(event.clone());
        }
        assert_eq!(events.len(), samples.len());
        for event in samples[10..].iter().rev() {
            assert_eq!(format!("{:?}", events.pop()), format!("{:?}", Some(event)));
        }
        events.clear();
        assert!(events.last().is_none() && events.text_bytes() == 0);
    }
}

#[test]
fn one_event_that_does_more_than_to_create_is_noticed() {
    let mut events = Events::default();
    let mut plain = 0;
    for event in samples() {
        let only_creates = match &event {
            Event::Item(it) => it.change.mode() == Mode::Create && it.stated == Stated::default(),
            Event::Reject(_) => true,
        };
        events.clear();
        events.push(event);
        events.push(Event::Item(Item::new(
            Change::Schema {
                statement: "".into(),
            },
            Place::default(),
        )));
        assert_eq!(events.only_creates(), only_creates);
        events.pop();
        assert_eq!(events.only_creates(), only_creates);
        events.pop();
        assert!(events.only_creates());
        plain += usize::from(only_creates);
    }
    assert!((100..300).contains(&plain));
}
