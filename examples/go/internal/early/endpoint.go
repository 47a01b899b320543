package early

// This file listens on the port of AWS_ENDPOINT_URL. It refuses each request until the package lambdainvoke is initialized.

import (
	"sync"
	"sync/atomic"
	"syscall"
)

// Advice ends the message of each refusal.
const Advice = "set AWS_ENDPOINT_URL to an emulator, or LAMBDAINVOKE_USE_AWS=1 to use your account"

const refusal = "a call for AWS was not sent, because tests are isolated and no engine is open yet; make it in the handler and not in init(), or " + Advice

// ownEndpoint has the value of AWS_ENDPOINT_URL if a test has set that, perhaps in a parent process.
const ownEndpoint = "LAMBDAINVOKE_OWN_ENDPOINT"

var (
	taker   atomic.Pointer[func(socket int)]
	warning sync.Once
)

// HandOver gives each later connection to take, which then owns the descriptor.
func HandOver(take func(socket int)) {
	taker.Store(&take)
}

func openEndpoint() {
	if given := variable("AWS_ENDPOINT_URL"); given != "" && given != variable(ownEndpoint) {
		return
	}
	url := "http://127.0.0.1:0" // to which no client can connect
	if listener, port, err := listen(); err == nil {
		url = "http://127.0.0.1:" + decimal(port)
		go accept(listener)
	} else {
		warn("lambdainvoke: calls of the AWS SDK will fail, because the loopback interface has no port for them: " + err.Error())
	}
	SetVariable("AWS_ENDPOINT_URL", url)
	SetVariable(ownEndpoint, url)
}

func listen() (listener, port int, err error) {
	listener, err = syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		return 0, 0, err
	}
	syscall.CloseOnExec(listener)
	var address syscall.Sockaddr
	err = syscall.Bind(listener, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}})
	if err == nil {
		err = syscall.Listen(listener, syscall.SOMAXCONN)
	}
	if err == nil {
		address, err = syscall.Getsockname(listener)
	}
	if err != nil {
		_ = syscall.Close(listener)
		return 0, 0, err
	}
	return listener, address.(*syscall.SockaddrInet4).Port, nil
}

// accept closes the listener after an error, so that clients fail instead of waiting.
func accept(listener int) {
	defer syscall.Close(listener)
	for {
		socket, _, err := syscall.Accept(listener)
		if err == syscall.EINTR || err == syscall.ECONNABORTED {
			continue
		}
		if err != nil {
			warn("lambdainvoke: the port of AWS_ENDPOINT_URL is closed: " + err.Error())
			return
		}
		syscall.CloseOnExec(socket)
		if take := taker.Load(); take != nil {
			(*take)(socket)
		} else {
			go refuse(socket)
		}
	}
}

// refuse responds with a status that no SDK retries. It waits for the request, because net/http drops an earlier response, and it
// reads to the end, because closing with unread data would reset the connection.
func refuse(socket int) {
	defer syscall.Close(socket)
	buffer := make([]byte, 4096)
	n, _ := syscall.Read(socket, buffer)
	if n <= 0 {
		return
	}
	warning.Do(func() { warn("A call was refused:\n  " + refusal) })
	_, _ = syscall.Write(socket, []byte("HTTP/1.1 501 Not Implemented\r\nX-Amzn-ErrorType: NotImplemented\r\nConnection: close\r\n\r\n"+
		`{"message":"lambdainvoke: `+refusal+`"}`))
	_ = syscall.Shutdown(socket, syscall.SHUT_WR)
	for n > 0 {
		n, _ = syscall.Read(socket, buffer)
	}
}

func decimal(n int) string {
	digit := string(rune('0' + n%10))
	if n < 10 {
		return digit
	}
	return decimal(n/10) + digit
}
