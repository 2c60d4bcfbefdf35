// The drill's application: one clientv3 client with default settings that writes, reads, watches, and holds a lock with
// a lease. It takes one command from each line of its input, and responds with one line of JSON.
//
// Arguments: LEASE_SECONDS ENDPOINT... The working directory has its certificates and its password.
package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc"
)

const (
	prefix       = "/app/writes/"
	callInterval = 10 * time.Millisecond
	callTimeout  = 5 * time.Second
	checkTimeout = 2 * time.Minute
)

// service is what the application has noticed since the command `begin`.
type service struct {
	Errors  map[string]int `json:"errors"`
	PauseMs int64          `json:"pause_ms"`
	Paused  string         `json:"paused"`
}

type application struct {
	client       *clientv3.Client
	config       clientv3.Config
	leaseSeconds int
	session      *concurrency.Session
	lock         *concurrency.Mutex

	mutex        sync.Mutex // Guards the fields below.
	service      service
	succeededAt  map[string]time.Time // By activity.
	acknowledged map[string]int64     // The revision of each write, by key.
	events       map[string]int64     // The revision of each event, by key.
	written      int64                // The highest acknowledged revision.
	watched      int64                // The revision of the last event.
	lost         map[string]int       // Since the last check, by kind.
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// persist repeats a call that is not part of the measured load.
func persist[T any](call func(context.Context) (T, error)) T {
	ctx, cancel := context.WithTimeout(context.Background(), checkTimeout)
	defer cancel()
	for ; ; time.Sleep(callInterval) {
		if value, err := call(ctx); err == nil || ctx.Err() != nil {
			return must(value, err)
		}
	}
}

// withCurrentPassword reads the password at each login, as from a mounted secret.
func withCurrentPassword(ctx context.Context, method string, request, response any, connection *grpc.ClientConn,
	invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	if login, ok := request.(*pb.AuthenticateRequest); ok {
		login.Password = string(must(os.ReadFile("password")))
	}
	return invoke(ctx, method, request, response, connection, options...)
}

func (a *application) locked(change func()) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	change()
}

// record notes an outcome. A pause is the time between two successes of one activity.
func (a *application) record(activity string, err error) {
	a.locked(func() {
		if err != nil {
			a.service.Errors[err.Error()]++
			return
		}
		if last, ok := a.succeededAt[activity]; ok && time.Since(last).Milliseconds() > a.service.PauseMs {
			a.service.PauseMs = time.Since(last).Milliseconds()
			a.service.Paused = activity + " from " + last.UTC().Format("15:04:05.000")
		}
		a.succeededAt[activity] = time.Now()
	})
}

func (a *application) repeat(activity string, call func(ctx context.Context, key string) error) {
	for number := 0; ; number++ {
		ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
		a.record(activity, call(ctx, fmt.Sprint(prefix, activity, "/", number)))
		cancel()
		time.Sleep(callInterval)
	}
}

func (a *application) write(ctx context.Context, key string) error {
	response, err := a.client.Put(ctx, key, key)
	if err == nil {
		a.locked(func() {
			a.acknowledged[key] = response.Header.Revision
			a.written = max(a.written, response.Header.Revision)
		})
	}
	return err
}

func (a *application) read(ctx context.Context, key string) error {
	var written int64
	a.locked(func() { written = a.written })
	response, err := a.client.Get(ctx, key)
	if err == nil && response.Header.Revision < written {
		a.locked(func() { a.lost["stale reads"]++ })
	}
	return err
}

// watch counts a canceled watch as a failed call, and resumes after its last event.
func (a *application) watch() {
	for next := int64(1); ; time.Sleep(callInterval) {
		ctx, cancel := context.WithCancel(context.Background())
		for response := range a.client.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(next)) {
			a.record("watcher", response.Err())
			a.locked(func() {
				for _, event := range response.Events {
					if event.Kv.ModRevision <= a.watched {
						a.lost["events out of order"]++
					}
					if event.Kv.Version != 1 {
						a.lost["writes applied twice"]++
					}
					a.watched = event.Kv.ModRevision
					a.events[string(event.Kv.Key)] = a.watched
				}
				next = max(next, a.watched+1, response.CompactRevision)
			})
		}
		cancel()
	}
}

func (a *application) takeLock() {
	a.session = persist(func(context.Context) (*concurrency.Session, error) {
		return concurrency.NewSession(a.client, concurrency.WithTTL(a.leaseSeconds))
	})
	a.lock = concurrency.NewMutex(a.session, "/app/lock")
	persist(func(ctx context.Context) (any, error) { return nil, a.lock.Lock(ctx) })
}

// await waits until the condition holds for the guarded fields.
func (a *application) await(what string, condition func() bool) {
	persist(func(context.Context) (_ any, err error) {
		a.locked(func() {
			if !condition() {
				err = fmt.Errorf("gave up waiting for %s", what)
			}
		})
		return nil, err
	})
}

// takeService waits until no activity is in a pause, and starts the next measurement.
func (a *application) takeService() (taken service) {
	now := time.Now()
	for _, activity := range []string{"writer1", "writer2", "reader", "watcher"} {
		a.await("the "+activity, func() bool { return a.succeededAt[activity].After(now) })
	}
	a.locked(func() { taken, a.service = a.service, service{Errors: map[string]int{}} })
	return taken
}

// check compares the store with all acknowledgements and events so far. It reports each loss once.
func (a *application) check() (lost map[string]int) {
	var written int64
	a.locked(func() { written = a.written })
	response := persist(func(ctx context.Context) (*clientv3.GetResponse, error) {
		return a.client.Get(ctx, prefix, clientv3.WithPrefix())
	})
	a.await("events", func() bool { return a.watched >= response.Header.Revision })
	a.locked(func() {
		lost, a.lost = a.lost, map[string]int{}
		stored := map[string]int64{}
		for _, pair := range response.Kvs {
			stored[string(pair.Value)] = pair.ModRevision
			if a.events[string(pair.Key)] != pair.ModRevision {
				lost["events"]++
				a.events[string(pair.Key)] = pair.ModRevision
			}
		}
		for key, revision := range a.acknowledged {
			if revision <= written && stored[key] != revision {
				lost["writes"]++
				delete(a.acknowledged, key)
			}
		}
	})
	owned := persist(func(ctx context.Context) (*clientv3.TxnResponse, error) {
		return a.client.Txn(ctx).If(a.lock.IsOwner()).Commit()
	})
	if !owned.Succeeded || a.session.Ctx().Err() != nil {
		lost["leases"]++
		a.session.Orphan()
		a.takeLock()
	}
	return lost
}

// fill writes 8 MB in 8,000 entries, which is more than a leader keeps for a lagging member by default.
func (a *application) fill() {
	var writers sync.WaitGroup
	for writer := range 80 {
		writers.Go(func() {
			value := make([]byte, 1000)
			for number := range 100 {
				must(rand.Read(value))
				persist(func(ctx context.Context) (*clientv3.PutResponse, error) {
					return a.client.Put(ctx, fmt.Sprint("/app/bulk/", writer, "/", number), string(value))
				})
			}
		})
	}
	writers.Wait()
}

// spread adds twelve clients, so that each member has some of their leases and watches, and 2 MB of writes a second.
func (a *application) spread() {
	for number := range 12 {
		config := a.config
		config.Endpoints = config.Endpoints[number%3:][:1]
		client := must(clientv3.New(config))
		session := must(concurrency.NewSession(client, concurrency.WithTTL(a.leaseSeconds)))
		responses := client.Watch(context.Background(), prefix+"writer1", clientv3.WithPrefix())
		<-responses
		client.SetEndpoints(a.config.Endpoints...)
		go func() {
			<-session.Done()
			a.locked(func() { a.lost["leases"]++ })
		}()
		go func() {
			for response := range responses {
				a.record(fmt.Sprint("watcher", number), response.Err())
			}
		}()
	}
	go a.repeat("large writer", func(ctx context.Context, _ string) error {
		time.Sleep(80 * time.Millisecond)
		_, err := a.client.Put(ctx, "/app/large", strings.Repeat("v", 200_000))
		return err
	})
}

// sample ends a measurement at once. A pause that is under way counts with its part within it.
func (a *application) sample() (taken service) {
	var activities []string
	a.locked(func() { activities = slices.Collect(maps.Keys(a.succeededAt)) })
	for _, activity := range activities {
		a.record(activity, nil)
	}
	a.locked(func() { taken, a.service = a.service, service{Errors: map[string]int{}} })
	return taken
}

func (a *application) execute(command string, arguments []string) (response any) {
	switch command {
	case "begin", "end":
		return a.takeService()
	case "check":
		return a.check()
	case "watched":
		a.locked(func() { response = a.watched })
	case "endpoints":
		a.client.SetEndpoints(arguments...)
	case "redial":
		a.client.ActiveConnection().ResetConnectBackoff()
	case "spread":
		a.spread()
	case "sample":
		return a.sample()
	case "fill":
		a.fill()
	default:
		panic("unknown command " + command)
	}
	return response
}

func main() {
	files := transport.TLSInfo{TrustedCAFile: "both.pem", CertFile: "client.pem", KeyFile: "client.key"}
	config := clientv3.Config{
		Endpoints: os.Args[2:], TLS: must(files.ClientConfig()), Username: "app", Password: "in its file",
		DialTimeout: checkTimeout,
		DialOptions: []grpc.DialOption{grpc.WithChainUnaryInterceptor(withCurrentPassword)}}
	a := application{
		config:       config,
		client:       must(clientv3.New(config)),
		leaseSeconds: must(strconv.Atoi(os.Args[1])),
		service:      service{Errors: map[string]int{}},
		succeededAt:  map[string]time.Time{},
		acknowledged: map[string]int64{},
		events:       map[string]int64{},
		lost:         map[string]int{},
	}
	a.takeLock()
	go a.watch()
	go a.repeat("writer1", a.write)
	go a.repeat("writer2", a.write)
	go a.repeat("reader", a.read)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		fmt.Printf("%s\n", must(json.Marshal(a.execute(words[0], words[1:]))))
	}
}
