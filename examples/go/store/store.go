// Package store is what the examples share: a connection by etcd's own client.
package store

import (
	"cmp"
	"context"
	"log"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// Check ends the program if there is an error.
func Check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// Connect returns a client of the member at $ENDPOINT.
func Connect() *clientv3.Client {
	endpoint := cmp.Or(os.Getenv("ENDPOINT"), "127.0.0.1:2379")
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, DialTimeout: 10 * time.Second})
	Check(err)
	return client
}

// Session returns a lease that is kept alive. The lease's keys end with it.
func Session(client *clientv3.Client) *concurrency.Session {
	session, err := concurrency.NewSession(client, concurrency.WithTTL(15))
	Check(err)
	return session
}

// WaitForChange returns once the keys may differ from the response read.
func WaitForChange(client *clientv3.Client, read *clientv3.GetResponse, key string, options ...clientv3.OpOption) {
	ctx, cancel := context.WithCancel(client.Ctx())
	defer cancel()
	<-client.Watch(ctx, key, append(options, clientv3.WithRev(read.Header.Revision+1))...)
}
