module retrograph/examples/v6

go 1.27

require github.com/neo4j/neo4j-go-driver/v6 v6.4.0
