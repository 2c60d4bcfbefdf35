// discovery ADDRESS registers an address for as long as it runs. Without one, it lists those that are alive.
package main

import (
	"fmt"
	"log"
	"os"

	clientv3 "go.etcd.io/etcd/client/v3"

	"metastore/examples/store"
)

func main() {
	client := store.Connect()
	if len(os.Args) < 2 {
		read, err := client.Get(client.Ctx(), "services/", clientv3.WithPrefix())
		store.Check(err)
		for _, kv := range read.Kvs {
			fmt.Println(string(kv.Value))
		}
		return
	}
	address := os.Args[1]
	session := store.Session(client)
	_, err := client.Put(client.Ctx(), "services/"+address, address, clientv3.WithLease(session.Lease()))
	store.Check(err)
	fmt.Println("registered", address)
	<-session.Done()
	log.Fatal("the lease is lost")
}
