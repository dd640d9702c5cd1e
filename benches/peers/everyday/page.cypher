// The page of messages before one.
MATCH (message:Message) WHERE message.id < $messageId
RETURN message.id AS id ORDER BY id DESC LIMIT 10
