package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/valentin-kaiser/go-core/etcd"
)

// failureProgram is the program of `cargo xtask bench --failures` for the Go package: `agent failures SETTINGS`.
// xtask/bench/src/failures/program.rs describes the settings, commands and events.
type failureProgram struct {
	Port     int    `json:"port"`
	TTL      int    `json:"ttl"`
	Timeout  int    `json:"timeout"`
	User     string `json:"user"`
	Password string `json:"password"`

	client *etcd.Client
	lock   *etcd.Lock
}

func runFailures(settings string) {
	var p failureProgram
	if err := json.Unmarshal([]byte(settings), &p); err != nil {
		panic(err)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var c command
		if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
			panic(err)
		}
		if err := p.execute(context.Background(), c.Do); err != nil {
			failed(c.Do, err)
		} else {
			emit("done", event{})
		}
	}
}

func (p *failureProgram) execute(ctx context.Context, do string) (err error) {
	ttl := time.Duration(p.TTL) * time.Second
	switch do {
	case "connect":
		endpoints := []string{fmt.Sprintf("127.0.0.1:%d", p.Port)}
		p.client, err = etcd.New(ctx, etcd.Config{Endpoints: endpoints, Username: p.User, Password: p.Password})
	case "lock":
		if p.lock, err = p.client.Lock(ctx, "job", ttl); err == nil {
			watchOwnership(p.lock.Done())
		}
	case "renew":
		// The package renews its lock itself.
	case "unlock":
		limited, cancel := context.WithTimeout(ctx, time.Duration(p.Timeout)*time.Second)
		defer cancel()
		err = p.lock.Unlock(limited)
	case "get":
		_, err = p.client.Raw().Get(ctx, "/go-core/key")
	case "register":
		_, err = p.client.Register(ctx, etcd.Descriptor{Name: "api", ID: "api-1", Address: "10.0.0.5:8080"}, ttl)
	case "watch":
		_, err = p.client.WatchService(ctx, "api", func(e etcd.ServiceEvent) { emit("changed", event{"id": e.Info.ID}) })
	case "close":
		err = p.client.Close()
	default:
		panic("no such command: " + do)
	}
	return err
}
