//! What each gRPC method needs and changes. A method of Retrograph that is not listed here cannot be called.
//!
//! The right to administer is checked when a call arrives. A right on a graph is checked when the call names its graph, and a
//! method that declares no change then gets that graph in read mode. The statements that a method runs are checked like any others.

use retrograph_engine::{Effect, Needs, Right};

/// For methods whose statements, or whose job, transaction or offer, decide what is needed.
const BY_STATEMENT: Needs = Needs::new(Right::Login, Effect::Administration);

/// The declaration of a method such as `Admin/DropGraph`.
pub fn of(method: &str) -> Option<Needs> {
    Some(match method.split_once('/')? {
        ("Query", "Run" | "Cancel")
        | ("Transactions", "Begin" | "Run" | "Commit" | "Rollback")
        | ("Jobs", "CancelJob")
        | ("Psi", "Intersect")
        | ("Admin", "ChangePassword") => BY_STATEMENT,
        ("Admin", "ListGraphs") | ("Jobs", "ListJobs" | "GetJob" | "FollowJob") => Needs::LOGIN,
        (
            "Schema",
            "ListLabels"
            | "ListRelationshipTypes"
            | "ListPropertyKeys"
            | "ListIndexes"
            | "ListConstraints",
        ) => Needs::READ,
        ("Time", "ListVersions" | "Resolve" | "Diff" | "History" | "Changes") => Needs::READ_PAST,
        ("Imports", "Import") => Needs::WRITE,
        ("Admin", "ListUsers" | "ListRoles" | "ListApiKeys") | ("Tenants", "ListTenants") => {
            Needs::INSPECT
        }
        (
            "Admin",
            "CreateGraph" | "DropGraph" | "RenameGraph" | "CreateUser" | "DropUser" | "SuspendUser"
            | "SetPassword" | "CreateRole" | "DropRole" | "Grant" | "AssignRole" | "UnassignRole"
            | "CreateApiKey" | "DropApiKey",
        )
        | (
            "Tenants",
            "CreateTenant" | "DropTenant" | "LimitTenant" | "LimitUser" | "AssignUser"
            | "AssignGraph" | "ShareGraph",
        ) => Needs::ADMINISTER,
        _ => return None,
    })
}
