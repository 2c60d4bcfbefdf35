// Thirty clientv3 clients, each of which keeps a lease of 10 s alive. It prints "ready" once, and "lost" for each lease
// that a client gives up.
//
// Arguments: ENDPOINT SERVER_NAME PASSWORD. The working directory has its certificates.
package main

import (
	"fmt"
	"os"
	"time"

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
	files := transport.TLSInfo{TrustedCAFile: "ca.pem", CertFile: "user.pem", KeyFile: "user.key", ServerName: os.Args[2]}
	for range 30 {
		client := must(clientv3.New(clientv3.Config{Endpoints: os.Args[1:2], TLS: must(files.ClientConfig()),
			Username: "root", Password: os.Args[3], DialTimeout: time.Minute}))
		session := must(concurrency.NewSession(client, concurrency.WithTTL(10)))
		go func() {
			<-session.Done()
			fmt.Println("lost at", time.Now())
		}()
	}
	fmt.Println("ready")
	select {}
}
