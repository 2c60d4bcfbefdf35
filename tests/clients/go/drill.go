// clientv3 in the random drill. tests/drill/application.py describes its arguments and its output.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const prefix = "/app/random/"

var client *clientv3.Client

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func put(ctx context.Context, number int) error {
	key := fmt.Sprint(prefix, "go/", number)
	response, err := client.Put(ctx, key, "v")
	if err == nil {
		fmt.Println("put", key, response.Header.Revision)
	}
	return err
}

func watch(ctx context.Context, _ int) error {
	list, err := client.Get(ctx, prefix)
	if err != nil {
		return err
	}
	fmt.Println("listed", list.Header.Revision)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	for response := range client.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(list.Header.Revision+1)) {
		for _, event := range response.Events {
			fmt.Println("event", event.Kv.ModRevision)
		}
		err = response.Err()
	}
	return err
}

func lease(ctx context.Context, _ int) error {
	granted, err := client.Grant(ctx, must(strconv.ParseInt(os.Args[1], 10, 64)))
	if err != nil {
		return err
	}
	for range must(client.KeepAlive(context.Background(), granted.ID)) {
		fmt.Println("renewed", granted.ID)
	}
	return errors.New("the keep-alive has ended")
}

func repeat(name string, activity func(context.Context, int) error) {
	for number := 0; ; number++ {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		if err := activity(ctx, number); err != nil {
			fmt.Printf("failed %s %q\n", name, err)
		}
		cancel()
		time.Sleep(500 * time.Millisecond)
	}
}

func main() {
	files := transport.TLSInfo{TrustedCAFile: "both.pem", CertFile: "library.pem", KeyFile: "library.key"}
	client = must(clientv3.New(clientv3.Config{
		Endpoints: os.Args[2:], TLS: must(files.ClientConfig()), Username: "app", Password: "first"}))
	go repeat("watch", watch)
	if os.Args[1] != "0" {
		go repeat("lease", lease)
	}
	repeat("put", put)
}
