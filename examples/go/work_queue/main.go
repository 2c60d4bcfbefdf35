// work_queue ITEM adds an item. Without one, it waits for the oldest item, removes it and prints it.
package main

import (
	"crypto/rand"
	"fmt"
	"os"

	clientv3 "go.etcd.io/etcd/client/v3"

	"metastore/examples/store"
)

func main() {
	client := store.Connect()
	if len(os.Args) > 1 {
		_, err := client.Put(client.Ctx(), "queue/"+rand.Text(), os.Args[1])
		store.Check(err)
		return
	}
	for {
		read, err := client.Get(client.Ctx(), "queue/", clientv3.WithFirstCreate()...)
		store.Check(err)
		if len(read.Kvs) == 0 {
			store.WaitForChange(client, read, "queue/", clientv3.WithPrefix())
			continue
		}
		// Several workers may read the same item, but only one deletes it.
		removal, err := client.Delete(client.Ctx(), string(read.Kvs[0].Key))
		store.Check(err)
		if removal.Deleted == 1 {
			fmt.Println(string(read.Kvs[0].Value))
			return
		}
	}
}
