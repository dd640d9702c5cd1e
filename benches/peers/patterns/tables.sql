-- DuckDB has a table for each file. These are for labels and types that span files or share one.
CREATE TABLE country AS FROM place WHERE label = 'Country';
CREATE TABLE message_hasCreator AS FROM post_hasCreator_person UNION ALL FROM comment_hasCreator_person;
CREATE TABLE message_hasTag AS FROM post_hasTag_tag UNION ALL FROM comment_hasTag_tag;
CREATE TABLE likes AS FROM person_likes_post UNION ALL FROM person_likes_comment;
CREATE TABLE replyOf AS FROM comment_replyOf_post UNION ALL FROM comment_replyOf_comment;

-- KNOWS in both directions, for patterns without an arrow.
CREATE TABLE knows AS SELECT src, dst FROM person_knows_person UNION ALL SELECT dst, src FROM person_knows_person;
