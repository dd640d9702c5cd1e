// Payments that take place once each, also while the server that takes them dies. Makes those whose ids it reads, one a
// line, and prints each id once the payment is certain.
//
//	seq 100 | BOLT_URI=neo4j+s://graph.example:7687 BOLT_USER=ana BOLT_PASSWORD=… go run ./payments
//
// MEMBERS may name several members of a cluster, such as `one.example:7687 two.example:7687`, to connect while one is down.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"net/url"
	"os"
	"strings"

	"github.com/neo4j/neo4j-go-driver/v6/neo4j"
	"github.com/neo4j/neo4j-go-driver/v6/neo4j/config"
)

func main() {
	ctx := context.Background()
	auth := neo4j.BasicAuth(os.Getenv("BOLT_USER"), os.Getenv("BOLT_PASSWORD"), "")
	driver, err := neo4j.NewDriver(os.Getenv("BOLT_URI"), auth, func(settings *config.Config) {
		settings.AddressResolver = members
	})
	if err != nil {
		log.Fatal(err)
	}
	defer driver.Close(ctx)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		id := lines.Text()
		err := pay(ctx, driver, id)
		// The driver leaves it to us to run again what may have taken place.
		for ; isUnknown(err); err = pay(ctx, driver, id) {
			log.Printf("%s once more: %v", id, err)
		}
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(id)
	}
}

// Whom the driver asks for a routing table if the address of BOLT_URI does not answer.
func members(address config.ServerAddress) []config.ServerAddress {
	var found []config.ServerAddress
	for member := range strings.FieldsSeq(os.Getenv("MEMBERS")) {
		found = append(found, &url.URL{Host: member})
	}
	return append(found, address)
}

// However often this is run, the token has it take place once.
func pay(ctx context.Context, driver neo4j.Driver, id string) error {
	session := driver.NewSession(ctx, neo4j.SessionConfig{})
	defer session.Close(ctx)
	_, err := session.ExecuteWrite(ctx, func(tx neo4j.ManagedTransaction) (any, error) {
		return tx.Run(ctx, "CREATE (:Payment {id: $id})", map[string]any{"id": id})
	}, neo4j.WithTxMetadata(map[string]any{"token": "payment " + id}))
	return err
}

// Whether the payment may have taken place: the connection broke, or the server cannot tell.
func isUnknown(err error) bool {
	failure, ok := errors.AsType[*neo4j.Neo4jError](err)
	return neo4j.IsConnectivityError(err) ||
		ok && failure.Code == "Neo.DatabaseError.Transaction.TransactionCommitFailed"
}
