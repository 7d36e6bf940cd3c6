// The Go agent: a program that tests control. It uses the package go-core/etcd as its users do, and reports events.
//
// `agent PREFIX ENDPOINT...` uses the protocol of tests/src/bin/agent/main.rs: commands on stdin, events on stdout, one
// JSON object per line. The Go package has no fencing tokens and no revisions, so events have none here.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"os"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"github.com/valentin-kaiser/go-core/etcd"
)

// command has the fields of all commands.
type command struct {
	Do       string            `json:"do"`
	Key      string            `json:"key"`
	TTL      int64             `json:"ttl_ms"`
	Identity string            `json:"identity"`
	Counter  string            `json:"counter"`
	Turns    int               `json:"turns"`
	Name     string            `json:"name"`
	ID       string            `json:"id"`
	Address  string            `json:"address"`
	Metadata map[string]string `json:"metadata"`
	Document string            `json:"document"`
	Path     string            `json:"path"`
}

func (c command) ttl() time.Duration { return time.Duration(c.TTL) * time.Millisecond }

type event map[string]any

type agent struct {
	client       *etcd.Client
	lock         *etcd.Lock
	held         *ownership
	election     *etcd.Election
	leadership   *ownership
	registration *etcd.Registration
}

func main() {
	if os.Args[1] == "bench" {
		runBench(os.Args[2], os.Args[3])
		return
	}
	if os.Args[1] == "failures" {
		runFailures(os.Args[2])
		return
	}
	// Redirect stderr to stdout, so that a panic message is among the events. They are printed when a test fails.
	if err := syscall.Dup3(1, 2, 0); err != nil {
		panic(err)
	}
	config := etcd.Config{Endpoints: os.Args[2:], Prefix: os.Args[1], DialTimeout: 15 * time.Second}
	client, err := etcd.New(context.Background(), config)
	if err != nil {
		failed("connect", err)
		os.Exit(1)
	}
	emit("connected", event{})
	a := agent{client: client}
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var c command
		if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
			failed("parse", err)
			continue
		}
		if err := a.execute(context.Background(), c); err != nil {
			failed(c.Do, err)
		}
		if c.Do == "close" {
			return
		}
	}
}

func (a *agent) execute(ctx context.Context, c command) error {
	switch c.Do {
	case "lock", "try_lock", "is_held", "unlock", "count":
		return a.locks(ctx, c)
	case "campaign", "is_leader", "resign", "leader", "observe":
		return a.elections(ctx, c)
	case "register", "update", "deregister", "discover", "watch_service":
		return a.services(ctx, c)
	case "save_config", "load_config", "watch_config":
		return a.configuration(ctx, c)
	case "configure":
		return a.configure(ctx, c)
	case "double_timeout":
		return a.doubleTimeout(ctx, c)
	case "close":
		if err := a.client.Close(); err != nil {
			return err
		}
		emit("closed", event{})
	default:
		emit("failed", event{"do": c.Do, "kind": "Unknown", "message": "no such command"})
	}
	return nil
}

// ownership reports the loss of a lock or a leadership, but not its release.
type ownership struct {
	done     <-chan struct{}
	released chan struct{}
}

func watchOwnership(done <-chan struct{}) *ownership {
	h := &ownership{done: done, released: make(chan struct{})}
	go func() {
		select {
		case <-h.released:
		case <-h.done:
			emit("lost", event{"at_ns": now()})
		}
	}()
	return h
}

func (h *ownership) isHeld() bool {
	if h == nil {
		return false
	}
	select {
	case <-h.done:
		return false
	default:
		return true
	}
}

var outputMutex sync.Mutex

// emit writes an event as one line. It can be called from any goroutine.
func emit(name string, fields event) {
	outputMutex.Lock()
	defer outputMutex.Unlock()
	fields["event"] = name
	if err := json.NewEncoder(os.Stdout).Encode(fields); err != nil {
		panic(err)
	}
}

func failed(do string, err error) {
	emit("failed", event{"do": do, "kind": "Unknown", "message": err.Error()})
}

// now is CLOCK_BOOTTIME in nanoseconds, the clock that all agents share.
func now() int64 {
	const boottime = 7
	var at syscall.Timespec
	if _, _, err := syscall.Syscall(syscall.SYS_CLOCK_GETTIME, boottime, uintptr(unsafe.Pointer(&at)), 0); err != 0 {
		panic(err)
	}
	return at.Nano()
}
