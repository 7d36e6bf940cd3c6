package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/valentin-kaiser/go-core/config"
	"github.com/valentin-kaiser/go-core/etcd"
)

// These values must be the same as in xtask/bench/src/go/ours.rs, so that both programs measure the same work.
const (
	benchTTL   = 60 * time.Second
	serviceTTL = 15 * time.Second
	concurrent = 32
	contenders = 16
	registrars = 50
	benchValue = "a value of thirty-two characters"
)

type bench struct {
	options    etcd.Config
	client     *etcd.Client
	registered []*etcd.Registration
	unlock     func(context.Context) error
	events     events
	saves      int
}

// runBench is `agent bench PREFIX ENDPOINTS`: for each line `OPERATION N` on stdin, it runs the operation N times and
// prints how many nanoseconds each call took, as a JSON array.
func runBench(prefix, endpoints string) {
	options := benchConfig(prefix, endpoints)
	client, err := etcd.New(context.Background(), options)
	must(err)
	b := bench{options: options, client: client, events: events{changed: sync.NewCond(&sync.Mutex{})}}
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		operation, number, _ := strings.Cut(lines.Text(), " ")
		count, err := strconv.Atoi(number)
		must(err)
		must(json.NewEncoder(os.Stdout).Encode(b.measure(context.Background(), operation, count)))
	}
}

// benchConfig reads the variables of xtask/bench/src/go/deployment.rs.
func benchConfig(prefix, endpoints string) etcd.Config {
	options := etcd.Config{Endpoints: strings.Split(endpoints, ","), Prefix: prefix}
	if caFile := os.Getenv("BENCH_CA_FILE"); caFile != "" {
		options.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		options.TLS.RootCAs.AppendCertsFromPEM(mustValue(os.ReadFile(caFile)))
	}
	options.Username, options.Password = os.Getenv("BENCH_USER"), os.Getenv("BENCH_PASSWORD")
	return options
}

func (b *bench) measure(ctx context.Context, operation string, count int) []int64 {
	client, key := b.client, b.client.Prefix()+"/key"
	get := func() { mustValue(client.Raw().Get(ctx, key)) }
	switch operation {
	case "get":
		return timeCalls(count, get)
	case "spawned_get":
		return inParallel(1, func(int) []int64 { return timeCalls(count, get) })
	case "put":
		return timeCalls(count, func() { mustValue(client.Raw().Put(ctx, key, benchValue)) })
	case "gets":
		return inParallel(concurrent, func(int) []int64 { return timeCalls(count/concurrent, get) })
	case "lock":
		return timeCalls(count, func() { must(mustValue(client.Lock(ctx, "free", benchTTL)).Unlock(ctx)) })
	case "try_lock":
		return timeCalls(count, func() {
			if mustValue(client.TryLock(ctx, "held", benchTTL)) != nil {
				panic("a held lock was acquired")
			}
		})
	case "hand_over":
		return b.handOver(ctx, count)
	case "campaign":
		return timeCalls(count, func() {
			must(mustValue(client.Campaign(ctx, "free", benchValue, benchTTL)).Resign(ctx))
		})
	case "register":
		return timeCalls(count, func() { must(b.register(ctx, "one", 0).Deregister(ctx)) })
	case "discover":
		return timeCalls(count, func() {
			if found := len(mustValue(client.Discover(ctx, "many"))); found != 10_000 {
				panic(fmt.Sprintf("%d instances", found))
			}
		})
	case "watch":
		b.watch(ctx)
	case "events":
		return timeCalls(1, func() { b.events.wait(count) })
	case "save_10", "save_100", "save_one", "save_one_of_1000", "save_recorded":
		return b.save(ctx, operation, count)
	case "load_10", "load_100":
		source := client.ConfigSource(strings.Replace(operation, "load", "save", 1))
		return timeCalls(count, func() { mustValue(source.Load(ctx)) })
	case "start":
		return timeCalls(1, func() {
			b.client = mustValue(etcd.New(ctx, b.options))
			mustValue(b.client.ConfigSource("start").Load(ctx))
			b.registered = append(b.registered, b.register(ctx, "start", 0))
		})
	case "acquire":
		return timeCalls(1, func() { b.unlock = mustValue(client.Lock(ctx, "rare", benchTTL)).Unlock })
	case "release":
		return timeCalls(1, func() { must(b.unlock(ctx)) })
	case "deregister":
		return timeCalls(1, func() { must(b.registered[0].Deregister(ctx)) })
	case "fleet":
		for n := range count {
			program := bench{client: mustValue(etcd.New(ctx, b.options))}
			program.joinFleet(ctx, n)
		}
	case "join_fleet":
		b.joinFleet(ctx, count)
	case "register_all":
		return timeCalls(1, func() { b.registerAll(ctx, count) })
	case "deregister_all":
		each := len(b.registered) / registrars
		inParallel(registrars, func(worker int) []int64 {
			for _, registration := range b.registered[worker*each : (worker+1)*each] {
				must(registration.Deregister(ctx))
			}
			return nil
		})
	default:
		panic("no such operation: " + operation)
	}
	return []int64{}
}

// handOver measures from the start of an unlock until the next owner has the lock. Each owner queues again immediately.
func (b *bench) handOver(ctx context.Context, count int) []int64 {
	var mutex sync.Mutex
	var last time.Time
	// recordUnlock records the time of an unlock and returns the time of the previous one.
	recordUnlock := func() time.Time {
		mutex.Lock()
		defer mutex.Unlock()
		before := last
		last = time.Now()
		return before
	}
	return inParallel(contenders, func(int) []int64 {
		var took []int64
		for range count / contenders {
			lock := mustValue(b.client.Lock(ctx, "shared", benchTTL))
			acquired := time.Now()
			if before := recordUnlock(); !before.IsZero() {
				took = append(took, int64(acquired.Sub(before)))
			}
			must(lock.Unlock(ctx))
		}
		return took
	})
}

func (b *bench) register(ctx context.Context, name string, n int) *etcd.Registration {
	instance := etcd.Descriptor{
		Name: name, ID: strconv.Itoa(n), Address: fmt.Sprintf("10.0.0.5:%d", n), Metadata: map[string]string{"zone": "a"},
	}
	return mustValue(b.client.Register(ctx, instance, serviceTTL))
}

// joinFleet makes the client the program number n of a fleet.
func (b *bench) joinFleet(ctx context.Context, n int) {
	b.register(ctx, "fleet", n)
	mustValue(b.client.Lock(ctx, strconv.Itoa(n), 2*serviceTTL))
	mustValue(b.client.WatchService(ctx, "other", func(etcd.ServiceEvent) {}))
}

func (b *bench) registerAll(ctx context.Context, count int) {
	b.registered = make([]*etcd.Registration, count)
	each := count / registrars
	inParallel(registrars, func(worker int) []int64 {
		for n := worker * each; n < (worker+1)*each; n++ {
			b.registered[n] = b.register(ctx, "all", n)
		}
		return nil
	})
}

// watch returns after its first event.
func (b *bench) watch(ctx context.Context) {
	started := make(chan struct{}, 1)
	mustValue(b.client.WatchService(ctx, "events", func(event etcd.ServiceEvent) {
		if event.Info.ID == "first" {
			select {
			case started <- struct{}{}:
			default:
			}
			return
		}
		b.events.add()
	}))
	first := `{"id":"first","name":"events","address":"10.0.0.5:80"}`
	for {
		mustValue(b.client.Raw().Put(ctx, b.client.Prefix()+"/services/events/first", first))
		select {
		case <-started:
			return
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// events counts the events of a watch.
type events struct {
	changed        *sync.Cond
	seen, expected int
}

func (e *events) add() {
	e.changed.L.Lock()
	defer e.changed.L.Unlock()
	if e.seen++; e.seen == e.expected {
		e.changed.Signal()
	}
}

// wait returns after `count` more events than at its last return.
func (e *events) wait(count int) {
	e.changed.L.Lock()
	defer e.changed.L.Unlock()
	for e.expected += count; e.seen < e.expected; {
		e.changed.Wait()
	}
}

// save saves a document with new values each time; `save_one…` changes one value. `save_recorded`
// (a save with history) is the same as `save_100` here, because the Go package saves without a history.
func (b *bench) save(ctx context.Context, operation string, count int) []int64 {
	leaves, source := 100, b.client.ConfigSource(operation)
	switch operation {
	case "save_10":
		leaves = 10
	case "save_one_of_1000":
		leaves = 1000
	}
	return timeCalls(count, func() {
		b.saves++
		must(source.Save(ctx, settingsOf(leaves, b.saves, strings.HasPrefix(operation, "save_one"))))
	})
}

// settingsOf returns ten values in each section, half of them strings and half of them numbers.
func settingsOf(leaves, version int, changeOne bool) config.Config {
	sections := document{}
	for n := range leaves {
		version := version
		if changeOne && n != 0 {
			version = 0
		}
		name := fmt.Sprintf("section%d", n/10)
		if sections[name] == nil {
			sections[name] = map[string]any{}
		}
		section, _ := sections[name].(map[string]any)
		if n%2 == 0 {
			section[fmt.Sprintf("leaf%d", n)] = fmt.Sprintf("value %d of %d", version, n)
		} else {
			section[fmt.Sprintf("leaf%d", n)] = version + n
		}
	}
	return sections
}

func timeCalls(count int, operation func()) []int64 {
	took := make([]int64, count)
	for n := range took {
		began := time.Now()
		operation()
		took[n] = int64(time.Since(began))
	}
	return took
}

func inParallel(count int, one func(n int) []int64) []int64 {
	var all []int64
	var mutex sync.Mutex
	var running sync.WaitGroup
	for n := range count {
		running.Go(func() {
			took := one(n)
			mutex.Lock()
			defer mutex.Unlock()
			all = append(all, took...)
		})
	}
	running.Wait()
	return all
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// mustValue returns the value of a call that must not fail.
func mustValue[T any](value T, err error) T {
	must(err)
	return value
}
