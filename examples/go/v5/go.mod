module retrograph/examples/v5

go 1.27

require github.com/neo4j/neo4j-go-driver/v5 v5.28.4
