// Arguments: URL CA CERTIFICATE KEY
package main

import (
	"context"
	"fmt"
	"os"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	files := transport.TLSInfo{TrustedCAFile: os.Args[2], CertFile: os.Args[3], KeyFile: os.Args[4]}
	client := must(clientv3.New(clientv3.Config{
		Endpoints: os.Args[1:2], TLS: must(files.ClientConfig()), Username: "alice", Password: "secret"}))
	events := client.Watch(ctx, "/key", clientv3.WithRev(1))
	session := must(concurrency.NewSession(client))
	lock := concurrency.NewLocker(session, "/lock")
	lock.Lock()
	must(client.Put(ctx, "/key", "hello", clientv3.WithLease(must(client.Grant(ctx, 3600)).ID)))
	lock.Unlock()
	fmt.Printf("watched %s\n", (<-events).Events[0].Kv.Value)
	fmt.Printf("read %s\n", must(client.Get(ctx, "/key")).Kvs[0].Value)
	_, err := client.Put(ctx, "other", "")
	fmt.Println("denied", err)
}
