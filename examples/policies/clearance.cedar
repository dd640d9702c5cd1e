// An analyst sees a document only if their clearance reaches its level.
@properties("level: Long")
@attributes("clearance: Long")
forbid (principal in Role::"analyst", action == Action::"traverse", resource)
when { resource.labels.contains("Document") }
unless { resource has level && principal has clearance && resource.level <= principal.clearance };
