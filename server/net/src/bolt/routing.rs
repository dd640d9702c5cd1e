//! Who serves a database: without a cluster one server in every role, else the leader of its graph those who write,
//! and the others those who read.
//!
//! Clients ask by ROUTE; those that speak Bolt 4.0 to 4.2 by a procedure, and always on the graph `system`.

use std::net::SocketAddr;
use std::sync::{Arc, Weak};

use retrograph_bolt::Value as Sent;
use retrograph_bolt::value::{Map, map};
use retrograph_cluster::{Cluster, Servers};
use retrograph_engine::Needs;
use retrograph_engine::functions::Procedure;
use retrograph_engine::types::Type;
use retrograph_graph::value::Value;

/// The names by which clients call for the table.
const PROCEDURES: [&str; 2] = [
    "dbms.routing.getRoutingTable",
    "dbms.cluster.routing.getRoutingTable",
];

/// The table that ROUTE is answered with; it names the database for clients that read that.
pub fn table(of: &Servers, database: Option<&str>) -> Map {
    let servers = of.roles().map(|(role, addresses)| {
        let addresses = addresses.iter().map(|address| address.as_str().into());
        let addresses = Sent::List(addresses.collect());
        Sent::from(map([("addresses", addresses), ("role", role.into())]))
    });
    let mut table = map([
        ("ttl", Sent::Int(of.seconds())),
        ("servers", Sent::List(servers.to_vec())),
    ]);
    if let Some(database) = database {
        table.insert("db".to_owned(), database.into());
    }
    map([("rt", table)])
}

/// The procedures that give the table. The address is the one that is advertised, else that by which the client says
/// it came, else where the server listens; in a cluster those of its members.
pub fn procedures(
    advertised: Option<&str>,
    listener: SocketAddr,
    cluster: Option<&Arc<Cluster>>,
) -> Vec<Procedure> {
    let advertised: Option<Arc<str>> = advertised.map(Arc::from);
    let listener: Arc<str> = listener.to_string().into();
    let columns = |columns: &[(&str, Type)]| {
        let owned = columns.iter().cloned();
        owned.map(|(name, ty)| (name.to_owned(), ty)).collect()
    };
    PROCEDURES
        .map(|name| {
            let (advertised, listener) = (advertised.clone(), Arc::clone(&listener));
            let cluster = cluster.map(Arc::downgrade);
            Procedure {
                name: name.to_owned(),
                description: "Who serves a database, for drivers that ask by procedure.".to_owned(),
                parameters: columns(&[("context", Type::Map), ("database", Type::String)]),
                required: 1,
                results: columns(&[
                    ("ttl", Type::Integer),
                    ("servers", Type::List(Box::new(Type::Map))),
                ]),
                needs: Needs::LOGIN,
                body: Arc::new(move |_, arguments, sink| {
                    let found = match arguments.first() {
                        Some(Value::Map(context)) => match context.get("address") {
                            Some(Value::String(address)) => Some(Arc::clone(address)),
                            _ => None,
                        },
                        _ => None,
                    };
                    let address = advertised.clone().or(found);
                    let address = address.unwrap_or_else(|| Arc::clone(&listener));
                    let of = match cluster.as_ref().and_then(Weak::upgrade) {
                        None => Servers::only(&address),
                        Some(cluster) => match arguments.get(1) {
                            Some(Value::String(name)) => cluster.servers(&address, name),
                            _ => cluster.servers(&address, ""),
                        },
                    };
                    let servers = of.roles().map(|(role, addresses)| {
                        let addresses = addresses.iter().map(|address| address.as_str().into());
                        let addresses = Value::from(addresses.collect::<Vec<Value>>());
                        Value::map([("addresses", addresses), ("role", Value::from(role))])
                    });
                    sink(vec![
                        Value::Int(of.seconds()),
                        Value::from(servers.to_vec()),
                    ])
                }),
            }
        })
        .into()
}
