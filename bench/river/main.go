// The River side of bench_river.py, with the arguments and the output of river_ours.c. Its waits between fetches are shortened,
// which favours River.
package main

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	_ "github.com/mattn/go-sqlite3"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/riverdriver/riversqlite"
	"github.com/riverqueue/river/rivermigrate"
)

type args struct {
	Text   string
	SentNs int64 `json:",omitempty"`
}

func (args) Kind() string { return "job" }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

const senders, probes = 16, 51

var (
	ctx   = context.Background()
	quiet = slog.New(slog.DiscardHandler)
	text  = strings.Repeat("x", 200)
)

func sendProbes[Tx any](client *river.Client[Tx]) {
	for range probes {
		time.Sleep(23 * time.Millisecond)
		must(client.Insert(ctx, args{text, time.Now().UnixNano()}, nil))
	}
}

func printRate(name string, n int, work func()) {
	start := time.Now()
	work()
	fmt.Println(name, float64(n)/time.Since(start).Seconds())
}

func printDelay(name string, delaysMs chan float64) {
	var all []float64
	for range probes {
		all = append(all, <-delaysMs)
	}
	sort.Float64s(all)
	fmt.Println(name, all[probes/2])
}

func newWorker[Tx any](driver riverdriver.Driver[Tx], workers *river.Workers, width int) *river.Client[Tx] {
	return must(river.NewClient(driver, &river.Config{Workers: workers, Logger: quiet, FetchCooldown: time.Millisecond,
		FetchPollInterval: 20 * time.Millisecond, Queues: map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: width}}}))
}

func measureSlowJobs[Tx any](driver riverdriver.Driver[Tx], n int) {
	var left sync.WaitGroup
	left.Add(n)
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(context.Context, *river.Job[args]) error {
		time.Sleep(5 * time.Millisecond)
		left.Done()
		return nil
	}))
	client := newWorker(driver, workers, 64)
	must(client.InsertMany(ctx, slices.Repeat([]river.InsertManyParams{{Args: args{Text: text}}}, n)))
	must(0, driver.GetExecutor().Exec(ctx, "ANALYZE river_job")) // as autovacuum would, for a good query plan
	printRate("slow", n, func() {
		must(0, client.Start(ctx))
		left.Wait()
	})
}

func measure[Tx any](driver riverdriver.Driver[Tx]) {
	if os.Args[2] == "probe" {
		sendProbes(must(river.NewClient(driver, &river.Config{Logger: quiet, FetchCooldown: time.Millisecond})))
		return
	}
	each := must(strconv.Atoi(os.Args[2]))
	must(must(rivermigrate.New(driver, &rivermigrate.Config{Logger: quiet})).Migrate(ctx, rivermigrate.DirectionUp, nil))
	if len(os.Args) > 3 {
		measureSlowJobs(driver, each)
		return
	}
	var done atomic.Int64
	delaysMs := make(chan float64, probes)
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(_ context.Context, job *river.Job[args]) error {
		if job.Args.SentNs != 0 {
			delaysMs <- float64(time.Now().UnixNano()-job.Args.SentNs) / 1e6
		}
		done.Add(1)
		return nil
	}))
	client := newWorker(driver, workers, 1000)
	send := func() {
		for range each {
			must(client.Insert(ctx, args{Text: text}, nil))
		}
	}
	printRate("single", each, send)
	printRate("senders", senders*each, func() {
		var group sync.WaitGroup
		for range senders {
			group.Go(send)
		}
		group.Wait()
	})
	printRate("backlog", (senders+1)*each, func() {
		must(0, client.Start(ctx))
		for int(done.Load()) < (senders+1)*each {
			time.Sleep(time.Millisecond)
		}
	})
	sendProbes(client)
	printDelay("local", delaysMs)
	if strings.Contains(os.Args[1], "://") {
		must(0, exec.Command(os.Args[0], os.Args[1], "probe").Run())
		printDelay("remote", delaysMs)
	}
}

func main() {
	if where := os.Args[1]; strings.Contains(where, "://") {
		measure(riverpgxv5.New(must(pgxpool.New(context.Background(), where+"?pool_max_conns=20"))))
	} else {
		db := must(sql.Open("sqlite3", where+"?_journal_mode=WAL&_synchronous=FULL"))
		db.SetMaxOpenConns(1)
		measure(riversqlite.New(db))
	}
}
