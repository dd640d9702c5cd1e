// An id under one of several labels.
MATCH (found:Message|Forum|Person {id: $messageId})
RETURN count(found) AS found
