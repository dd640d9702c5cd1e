// Messages by two keys, one of them computed.
MATCH (message:Message)
RETURN message.browserUsed AS browser, message.length / 100 AS hundreds, count(*) AS count
ORDER BY count DESC, browser, hundreds LIMIT 10
