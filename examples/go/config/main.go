// Prints the key "config", and again whenever it changes.
package main

import (
	"fmt"

	"metastore/examples/store"
)

func main() {
	client := store.Connect()
	for {
		read, err := client.Get(client.Ctx(), "config")
		store.Check(err)
		value := "(none)"
		if len(read.Kvs) > 0 {
			value = string(read.Kvs[0].Value)
		}
		fmt.Println("config:", value)
		store.WaitForChange(client, read, "config")
	}
}
