// A bare worker for Go, on the installed library: go build worker.go && ./worker shop.db
// It runs the jobs that any process inserts into the outbox table of that SQLite database.
package main

/*
#cgo pkg-config: lambdainvoke-sqlite
#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/sqlite.h>
*/
import "C"

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"runtime/debug"
	"sync"
	"syscall"
	"time"
	"unsafe"
)

const maxRunning = 16
const grace = 8 * time.Second // for running jobs at a stop; Docker kills a process after 10 seconds

// A handler's context ends at the job's timeout, or when the job is cancelled.
var handlers = map[string]func(context.Context, []byte) error{"ship": ship}

func ship(_ context.Context, payload []byte) error {
	var job struct{ Order int }
	if err := json.Unmarshal(payload, &job); err != nil {
		return err
	}
	if job.Order == 0 {
		return errors.New("the job has no order")
	}
	fmt.Println("Go ships order", job.Order)
	return nil
}

// The library copies the strings that it keeps, so they can be in Go's memory.
func cString(text string) *C.char {
	return (*C.char)(unsafe.Pointer(&append([]byte(text), 0)[0]))
}

func check(status C.li_status) {
	if status != C.LI_OK {
		log.Fatal(C.GoString(C.li_strerror(status)))
	}
}

func open(database string) (engine *C.li_engine) {
	err := C.li_error{size: C.sizeof_li_error}
	must := func(status C.li_status) {
		if status != C.LI_OK {
			log.Fatal(C.GoString(&err.text[0]))
		}
	}
	where := cString("sqlite:" + database + ".jobs?wait=forever")
	must(C.li_jobs_open(&engine, C.li_part_sqlite(), where, C.li_logger_stderr(), nil, &err))
	for name := range handlers {
		must(C.li_jobs_register_poll(engine, cString(name), 0, &err))
	}
	must(C.li_sqlite_outbox_attach(engine, cString(database), C.size_t(len(database)), &err))
	must(C.li_sqlite_control_listen(engine, &err))
	must(C.li_engine_start(engine, 2, &err))
	return engine
}

func watchCancel(ctx context.Context, cancel context.CancelFunc, job *C.li_invocation, ended chan<- struct{}) {
	defer close(ended)
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
			if C.li_invocation_is_cancelled(job) != 0 {
				cancel()
			}
		}
	}
}

func run(job *C.li_invocation) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v\n%s", cause, debug.Stack())
		}
	}()
	timeout := time.Duration(C.li_invocation_remaining_ms(job)) * time.Millisecond
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	watchEnded := make(chan struct{})
	go watchCancel(ctx, cancel, job, watchEnded)
	defer func() {
		cancel()
		<-watchEnded // the job is invalid after its response
	}()
	var size C.size_t
	payload := unsafe.Pointer(C.li_invocation_get_payload(job, &size))
	name := C.GoString(C.li_invocation_get_function_name(job))
	return handlers[name](ctx, C.GoBytes(payload, C.int(size)))
}

// Each job needs a response, even after its timeout.
func takeJobs(stop context.Context, engine *C.li_engine) {
	for stop.Err() == nil {
		var job *C.li_invocation
		check(C.li_next(engine, nil, 0, 250, &job))
		if job == nil {
			continue
		}
		if err := run(job); err != nil {
			C.li_respond_error(job, cString("Error"), cString(err.Error()))
		} else {
			C.li_respond(job, nil, 0)
		}
	}
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: worker DATABASE")
	}
	engine := open(os.Args[1])
	stop, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer cancel()
	fmt.Println("ready")
	var group sync.WaitGroup
	for i := 0; i < maxRunning; i++ {
		group.Add(1)
		go func() {
			defer group.Done()
			takeJobs(stop, engine)
		}()
	}
	finished := make(chan struct{})
	go func() {
		group.Wait()
		close(finished)
	}()
	<-stop.Done()
	C.li_engine_drain(engine) // no further job starts, and a kill no longer counts as a crash
	fmt.Println("stopping")
	select {
	case <-finished:
	case <-time.After(grace):
		C.li_engine_stop(engine, 100, nil, nil) // it times out, and the running jobs keep their attempts
		return
	}
	check(C.li_engine_stop(engine, 10000, nil, nil))
	check(C.li_engine_free(engine))
}
