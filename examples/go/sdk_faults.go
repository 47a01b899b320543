package lambdainvoke

// This file passes a handler's HTTP requests to the search of Explore. For those of the AWS SDK, the library decides what is sent and
// what the SDK gets back (li_private_explore_sdk in lib/base/private/explore.h).

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"syscall"
)

var attemptsInHeader = regexp.MustCompile(`attempt=(\d+);.*max=(\d+)`)

// An sdkCall is a request of a handler to a service of AWS.
type sdkCall struct {
	engine    *Engine
	request   *http.Request
	body      []byte
	emulator  *emulator // nil: the engine or Config.Fallback serves it
	described sdkMessage
}

// An sdkMessage is a request or a response as the library has it.
type sdkMessage struct {
	Service, Operation, Target string
	Status                     int
	Headers                    map[string]string
	Body                       string
}

// An sdkStep is a reply of the library.
type sdkStep struct {
	Fault             fault
	Error             throttlingError
	Exchange          int64
	IsOwn             bool
	Request, Response *sdkMessage
}

// A throttlingError ends a call at once. The SDK would wait between its retries in real time.
type throttlingError struct{ Code, Message string }

func (e throttlingError) Error() string     { return e.Code + ": " + e.Message }
func (e throttlingError) ErrorCode() string { return e.Code }

func (e *Engine) roundTripWithFaults(request *http.Request) (response *http.Response, err error) {
	a := e.senderOf(request.Context())
	if a == nil {
		return e.roundTrip(request)
	}
	c := &sdkCall{engine: e, request: request}
	if request.Body != nil {
		defer request.Body.Close()
		if c.body, err = io.ReadAll(request.Body); err != nil {
			return nil, err
		}
	}
	step, err := c.announce(a)
	if err != nil {
		return nil, finalError{err}
	}
	if step.Fault == throttle && c.described.Service == "" {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: fmt.Errorf("%w (injected by lambdainvoke)", syscall.ECONNREFUSED)}
	}
	if step.Fault == throttle {
		return nil, finalError{step.Error}
	}
	result, err := c.send(step.Fault)
	switch step.Fault {
	case crash:
		err = finalError{e.crash(a)}
	case lostResponse:
		err = context.DeadlineExceeded
	case resend:
		result, err = c.send(step.Fault)
	}
	if err != nil {
		return nil, err
	}
	return result.asResponse(request), nil
}

// announce returns the fault of a request, which need not be the SDK's.
func (c *sdkCall) announce(a *attempt) (step sdkStep, err error) {
	e, method := c.engine, orDefault(c.request.Method, "GET")
	service, isOurs := route(c.request)
	if service == "" {
		step.Fault, err = e.announce(a, crash|throttle|delay|lostResponse, func(where string, possible fault) (fault, error) {
			return a.announceHTTP(method, c.request.URL.Hostname(), where, possible), nil
		})
		return step, err
	}
	c.emulator = e.emulatorFor(service, isOurs)
	c.described = sdkMessage{Service: service, Operation: c.findOperation(service, method), Target: c.request.URL.RequestURI(),
		Headers: inLowerCase(c.request.Header)}
	if service != "s3" || method == "POST" {
		c.described.Body = string(c.body)
	}
	possible := crash | throttle | delay
	if attempts := attemptsInHeader.FindStringSubmatch(c.request.Header.Get("Amz-Sdk-Request")); attempts != nil && attempts[1] != attempts[2] {
		possible |= resend
	}
	isReal := !isOurs && c.emulator == nil // Config.Fallback may lead to AWS
	_, err = e.announce(a, possible, func(where string, possible fault) (_ fault, err error) {
		step, err = e.native.exploreSDK(a.invocation, map[string]any{"Announce": c.described, "Where": where, "Possible": possible, "IsReal": isReal})
		return step.Fault, err
	})
	return step, err
}

// findOperation falls back on the method. Tokens depend on these names, so they must not change.
func (c *sdkCall) findOperation(service, method string) (operation string) {
	switch target := c.request.Header.Get("X-Amz-Target"); {
	case target != "":
		operation = target[strings.LastIndex(target, ".")+1:]
	case strings.HasPrefix(c.request.Header.Get("Content-Type"), "application/x-www-form-urlencoded"):
		form, _ := url.ParseQuery(string(c.body))
		operation = form.Get("Action")
	case service == "lambda" && strings.HasSuffix(c.request.URL.Path, "/invocations"):
		operation = "Invoke"
	default:
		operation = c.request.URL.Query().Get("x-id")
	}
	return orDefault(operation, method[:1]+strings.ToLower(method[1:]))
}

// send makes the requests that the library asks for, and returns the result for the handler.
func (c *sdkCall) send(chosen fault) (result reply, err error) {
	if c.described.Service == "" {
		return c.sendOne(nil, false)
	}
	if c.emulator != nil && c.described.Service == "dynamodb" {
		c.emulator.exploredCall.Lock()
		defer c.emulator.exploredCall.Unlock()
	}
	message, isSent := map[string]any{"Send": c.described, "Fault": chosen}, false
	for {
		var step sdkStep
		failure := c.engine.locked(func() (err error) {
			step, err = c.engine.native.exploreSDK(invocation{}, message)
			return err
		})
		switch {
		case failure != nil:
			return reply{}, finalError{failure}
		case step.Response != nil:
			return reply{step.Response.Status, asHeader(step.Response.Headers), []byte(step.Response.Body)}, nil
		case step.Request == nil && isSent:
			return result, err
		case step.Request == nil:
			return c.sendOne(nil, false)
		}
		given, failure := c.sendOne(step.Request, step.IsOwn)
		if !step.IsOwn {
			result, err, isSent = given, failure, true
		}
		response := sdkMessage{Status: given.status, Headers: inLowerCase(given.header), Body: string(given.body)}
		message = map[string]any{"Exchange": step.Exchange, "Response": response}
	}
}

// sendOne sends the call's request, with the headers and the body of changes if it has any. After an error, the status is 0.
func (c *sdkCall) sendOne(changes *sdkMessage, isOwn bool) (_ reply, err error) {
	request, body := c.request.Clone(c.request.Context()), c.body
	if changes != nil && changes.Headers != nil {
		request.Header, body = asHeader(changes.Headers), []byte(changes.Body)
	}
	request.Body, request.ContentLength = http.NoBody, int64(len(body))
	if len(body) > 0 {
		request.Body = io.NopCloser(bytes.NewReader(body))
	}
	var response *http.Response
	switch {
	case !isOwn:
		response, err = c.engine.roundTrip(request)
	case c.emulator == nil:
		return reply{}, nil
	default: // a stale read must restore its item, even if the handler's context has ended
		ctx, cancel := context.WithTimeout(context.Background(), emulatorTimeout)
		defer cancel()
		response, err = c.emulator.forward(c.described.Service, request.WithContext(ctx), body)
	}
	if err != nil {
		return reply{}, err
	}
	defer response.Body.Close()
	if body, err = io.ReadAll(response.Body); err != nil {
		return reply{}, err
	}
	return reply{response.StatusCode, response.Header, body}, nil
}

func (r reply) asResponse(request *http.Request) *http.Response {
	return &http.Response{
		StatusCode: r.status, Status: fmt.Sprint(r.status, " ", http.StatusText(r.status)), Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: r.header.Clone(), Body: io.NopCloser(bytes.NewReader(r.body)), ContentLength: int64(len(r.body)), Request: request,
	}
}
