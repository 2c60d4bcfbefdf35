// election NAME waits until it is elected, and leads until it is stopped.
package main

import (
	"fmt"
	"log"
	"os"

	"go.etcd.io/etcd/client/v3/concurrency"

	"metastore/examples/store"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: election NAME")
	}
	session := store.Session(store.Connect())
	store.Check(concurrency.NewElection(session, "leader").Campaign(session.Ctx(), os.Args[1]))
	fmt.Println(os.Args[1], "leads")
	<-session.Done()
	log.Fatal("the lease is lost")
}
