//! The procedures that make, list and withdraw offers.

use std::sync::Arc;

use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::rows::meta::GUARD_FORMAT;
use retrograph_graph::value::{Map, Value};
use retrograph_identity::period::PERIODS;
use retrograph_identity::{Call, Entry, ForUsers, Records};
use retrograph_keys::VerifierKey;
use retrograph_psi::{Mode, Rule, is_offer_name};
use retrograph_server::{Field, SystemRecord};

use crate::access::oversees_offer;
use crate::offer::Offer;
use crate::quota::Quota;
use crate::source::Source;
use crate::{Partners, refused, stored};

const OPTIONS: [&str; 9] = [
    "partner",
    "quota",
    "period",
    "normalize",
    "metadata",
    "modes",
    "user",
    "keyHours",
    "partnerKeys",
];

/// The longest lifetime of a key: 31 days.
const KEY_HOURS_MAX: i64 = 744;

/// The most items in the list of an option.
const ITEMS_MAX: usize = 64;

pub(crate) fn entries(partners: &Arc<Partners>) -> Vec<Entry> {
    let offer = Signature::new(
        Needs::ADMINISTER,
        "psi.offer",
        "Lets a partner tenant intersect its sets with the first column of a query, or replaces such an offer. The `options` are \
         partner, quota, period, normalize, metadata, modes, user, keyHours and partnerKeys.",
    );
    let offer = offer
        .takes("name", Type::String)
        .takes("graph", Type::String)
        .takes("query", Type::String)
        .takes("options", Type::Map);
    let withdraw = Signature::new(
        Needs::ADMINISTER,
        "psi.withdraw",
        "Removes an offer, and ends its runs. Their records stay.",
    );
    let (making, partners) = (Arc::clone(partners), Arc::clone(partners));
    let withdraw = withdraw.takes("name", Type::String).does(move |call| {
        let name = call.arguments.text(0)?;
        call.directory.change_records(
            &call.actor(),
            &format!("withdraw the PSI offer `{name:.63}`"),
            |records| {
                let offer = Offer::visible(records, &name, |_| true)?;
                records.delete::<Offer>(&[offer.parameter()])
            },
        )?;
        partners.sets.forget(&name);
        partners.secrets.spread(call.directory.database());
        Ok(())
    });
    vec![
        offer.does(move |call| make(&making, call)),
        withdraw,
        list(),
    ]
}

fn make(partners: &Partners, call: &Call<'_, '_>) -> Result<(), QueryError> {
    let (name, graph, options) = (
        call.arguments.text(0)?,
        call.arguments.text(1)?,
        Options::of(call.arguments.map(3)?)?,
    );
    if !is_offer_name(&name) {
        return Err(call
            .arguments
            .wrong(0, "a name of up to 63 letters, digits and `.`, `_`, `-`"));
    }
    let (directory, database) = (call.authenticator.directory(), call.directory.database());
    let found = database.graph(&graph).map_err(retrograph_server::failed)?;
    let group = database
        .group_number(&found)
        .filter(|_| !Arc::ptr_eq(&found, database.system_graph()));
    let group = group.ok_or_else(|| refused(format!("graph `{graph}` cannot be offered")))?;
    let tenants = directory.tenants()?;
    let partner = options.text("partner", None, "the name of a tenant", |name| {
        tenants.iter().any(|tenant| *tenant.name == *name)
    })?;
    let user = options.text(
        "user",
        Some(&call.context.caller.user),
        "the name of a user",
        |_| true,
    )?;
    let user = directory
        .principal(&user)?
        .ok_or_else(|| refused(format!("there is no user `{user:.63}` to run the query as")))?;
    let rules = "'exact', 'text', 'alphanumeric' or 'digits'";
    let periods = "'day', 'week', 'month', 'year' or 'total'";
    let modes = "'lookup', 'count' and 'stream'";
    let is_key = |key: &str| key.parse::<VerifierKey>().is_ok();
    let offer = Offer {
        name: name.as_str().into(),
        revision: hex::encode(rand::random::<[u8; 8]>()).into(),
        secret: None,
        incarnation: directory.incarnation(),
        graph: graph.as_str().into(),
        group,
        query: call.arguments.text(2)?.into(),
        user: user.name,
        user_id: user.id,
        partner: Arc::clone(&partner),
        partner_keys: options.texts(
            "partnerKeys",
            &[],
            "keys, as signing.pub lists them",
            is_key,
        )?,
        modes: options.texts("modes", &["lookup", "count"], modes, |mode| {
            Mode::from_name(mode).is_some()
        })?,
        normalize: options.text("normalize", Some("text"), rules, |rule| {
            Rule::from_name(rule).is_some()
        })?,
        metadata: options.texts("metadata", &[], "names of columns", |column| {
            column.len() <= 200
        })?,
        key_hours: options.number("keyHours", Some(24), KEY_HOURS_MAX)?,
        quota: options.number("quota", None, i64::MAX)?,
        period: options.text("period", Some("day"), periods, |period| {
            PERIODS.contains(&period)
        })?,
        used: None,
        used_since: None,
        created: MachineClock.now(),
    };
    if offer.modes.is_empty() {
        return Err(wrong("modes", "a list that is not empty"));
    }
    // The owner learns now that the query is wrong, and not from the partner.
    Source::of(directory, offer.clone())?.read(directory, None, (call.context.ending)().cancel)?;
    let activity = format!("make the PSI offer `{name}` on graph `{graph}` to tenant `{partner}`");
    database
        .require_system_format(GUARD_FORMAT)
        .map_err(retrograph_server::failed)?;
    let save = |records: &Records<'_>| {
        let mut offer = offer.clone();
        // An offer that is made again keeps what its partner has used.
        if let Some(old) = Offer::find(records, &name)? {
            (offer.used, offer.used_since, offer.created) = (old.used, old.used_since, old.created);
        }
        offer.save(records)
    };
    partners.secrets.create(&offer.revision, || {
        directory
            .change_records(&call.actor(), &activity, save)
            .map(drop)
    })?;
    partners.secrets.spread(database);
    Ok(())
}

/// The options of an offer.
struct Options<'m>(&'m Map);

impl<'m> Options<'m> {
    fn of(map: &'m Map) -> Result<Self, QueryError> {
        match map.iter().find(|(name, _)| !OPTIONS.contains(&&***name)) {
            Some((name, _)) => Err(refused(format!(
                "an offer has no option `{name:.40}`; it has {}",
                OPTIONS.join(", ")
            ))),
            None => Ok(Self(map)),
        }
    }

    fn text(
        &self,
        name: &str,
        default: Option<&str>,
        wanted: &str,
        is_valid: impl Fn(&str) -> bool,
    ) -> Result<Arc<str>, QueryError> {
        match (self.0.get(name), default) {
            (None, Some(default)) => Ok(default.into()),
            (Some(Value::String(text)), _) if is_valid(text) => Ok(Arc::clone(text)),
            _ => Err(wrong(name, wanted)),
        }
    }

    fn texts(
        &self,
        name: &str,
        default: &[&str],
        wanted: &str,
        is_valid: impl Fn(&str) -> bool,
    ) -> Result<Vec<Arc<str>>, QueryError> {
        match self.0.get(name).map(Vec::<Arc<str>>::from_value) {
            None => Ok(default.iter().copied().map(Arc::from).collect()),
            Some(Some(items))
                if items.len() <= ITEMS_MAX && items.iter().all(|it| is_valid(it)) =>
            {
                Ok(items)
            }
            _ => Err(wrong(
                name,
                &format!("a list of at most {ITEMS_MAX} {wanted}"),
            )),
        }
    }

    fn number(&self, name: &str, default: Option<u64>, most: i64) -> Result<u64, QueryError> {
        match (self.0.get(name), default) {
            (None, Some(default)) => Ok(default),
            (Some(Value::Int(number)), _) if (1..=most).contains(number) => {
                Ok(number.cast_unsigned())
            }
            _ => Err(wrong(name, &format!("an integer from 1 to {most}"))),
        }
    }
}

fn wrong(name: &str, wanted: &str) -> QueryError {
    refused(format!("the option `{name}` must be {wanted}"))
}

fn list() -> Entry {
    let texts = || Type::List(Box::new(Type::String));
    let description = "The offers to the caller's tenant, with what is left of their quotas. Auditors also see the offers of their tenant's graphs, \
                       and administrators all; `graph` is null for others.";
    Signature::new(Needs::LOGIN, "psi.offers", description)
        .gives("name", Type::String)
        .gives("partner", Type::String)
        .gives("normalize", Type::String)
        .gives("modes", texts())
        .gives("metadata", texts())
        .gives("quota", Type::Integer)
        .gives("remaining", Type::Integer)
        .gives("renews", Type::DateTime)
        .gives("graph", Type::String)
        .rows(|call| {
            let caller = call.user()?.principal()?;
            let row = |offer: &Offer| {
                let (is_own, quota) = (
                    oversees_offer(call, &caller, offer),
                    Quota::of(offer, MachineClock.now()),
                );
                let mut row = Vec::from(
                    ["name", "partner", "normalize", "modes", "metadata", "quota"]
                        .map(|key| offer.properties().value(key)),
                );
                let renews = quota
                    .renews
                    .map_or(Value::Null, |time| Value::DateTime(time.datetime().into()));
                row.extend([
                    stored(quota.left()),
                    renews,
                    if is_own {
                        offer.graph.to_value()
                    } else {
                        Value::Null
                    },
                ]);
                (is_own || offer.partner == caller.tenant).then_some(row)
            };
            Ok(Offer::all(&call.directory.records()?)?
                .iter()
                .filter_map(row)
                .collect())
        })
}
