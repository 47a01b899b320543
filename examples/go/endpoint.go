package lambdainvoke

// This file serves the requests for AWS_ENDPOINT_URL, whose port the package early has opened. Its clients outlive each engine.

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"

	"lambdainvoke/internal/early"
	_ "lambdainvoke/internal/proxy" // for the clients that ignore that variable
)

var sharedEndpoint endpoint

func init() {
	early.HandOver(func(socket int) {
		file := os.NewFile(uintptr(socket), "AWS_ENDPOINT_URL")
		defer file.Close()
		connection, err := net.FileConn(file)
		if err != nil {
			fmt.Fprintf(os.Stderr, "lambdainvoke: cannot serve a call of the AWS SDK: %v\n", err)
			return
		}
		go http.Serve(&oneConnection{connection}, &sharedEndpoint)
	})
}

// oneConnection is a net.Listener that ends after one connection. http.Serve goes on serving that one.
type oneConnection struct{ waiting net.Conn }

func (l *oneConnection) Accept() (net.Conn, error) {
	connection := l.waiting
	if connection == nil {
		return nil, net.ErrClosed
	}
	l.waiting = nil
	return connection, nil
}

func (l *oneConnection) Close() error   { return nil }
func (l *oneConnection) Addr() net.Addr { return &net.TCPAddr{} }

type endpoint struct {
	mu      sync.Mutex
	engines []*Engine // the open ones
}

// add lets an engine get requests until its test ends.
func (s *endpoint) add(e *Engine) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.engines = append(s.engines, e)
	e.t.Cleanup(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.engines = slices.DeleteFunc(s.engines, func(other *Engine) bool { return other == e })
	})
}

// ServeHTTP gives a request to the engine whose handler runs, or else to the only open one.
func (s *endpoint) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	e := process.engine.Load()
	s.mu.Lock()
	n := len(s.engines)
	if e == nil && n == 1 {
		e = s.engines[0]
	}
	s.mu.Unlock()
	if e != nil {
		e.serve(w, request)
		return
	}
	service, _ := route(request)
	reason := fmt.Sprintf("no handler runs and %d engines are open; outside a handler, use a client with engine.Client()", n)
	if n == 0 {
		reason = "tests are isolated and no engine is open; " + early.Advice
	}
	text := fmt.Sprintf("a call for %s was not sent, because %s", orDefault(service, "AWS"), reason)
	printOnce(refusalPrefix, "", []finding{{Key: text, Text: text}})
	respondWithError(w, "lambdainvoke: "+text)
}
