// Package proxy stops the HTTPS requests for AWS's hosts that ignore AWS_ENDPOINT_URL, as those of the SDK v1 and of a hand-written
// aws.Config do. It sets HTTPS_PROXY to a port of this process, which passes all other connections on.
//
// It imports only the package early and what net/http imports. Go therefore initializes it before net/http, and so before each SDK.
package proxy

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/textproto"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"

	"lambdainvoke/internal/early"
)

const maxHeadBytes = 64 << 10

var (
	domainsOfAWS = []string{
		"amazonaws.com", "api.aws", "on.aws", "amazonaws.com.cn", "amazonwebservices.com.cn", "amazonaws.eu", "amazonwebservices.eu",
		"c2s.ic.gov", "api.aws.ic.gov", "sc2s.sgov.gov", "api.aws.scloud", "cloud.adc-e.uk", "api.cloud-aws.adc-e.uk", "csp.hci.ic.gov", "api.aws.hci.ic.gov",
	}
	refusedHosts sync.Map
	// accessDenied is a fatal alert of TLS.
	accessDenied = []byte{21, 3, 3, 0, 2, 2, 49}
)

func init() {
	if !early.IsIsolated {
		return
	}
	if err := install(); err != nil {
		fmt.Fprintf(os.Stderr, "lambdainvoke: an SDK that ignores AWS_ENDPOINT_URL can reach AWS, although without your key: %v\n", err)
	}
}

func install() error {
	exceptions := strings.Split(readVariable("NO_PROXY"), ",")
	next, err := findNextProxy(exceptions)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	// With the user's login in our URL, each client writes the header that the next proxy needs.
	own := url.URL{Scheme: "http", User: next.User, Host: listener.Addr().String()}
	setVariable("HTTPS_PROXY", own.String())
	if !slices.ContainsFunc(exceptions, isEveryHost) {
		exceptions = slices.DeleteFunc(exceptions, isOfAWS)
	} else {
		exceptions = nil
		setVariable("HTTP_PROXY", "")
	}
	setVariable("NO_PROXY", strings.Join(exceptions, ","))
	go accept(listener, next.Host)
	return nil
}

// findNextProxy returns the user's proxy, with its port. The URL is empty if there is none.
func findNextProxy(exceptions []string) (*url.URL, error) {
	given := readVariable("HTTPS_PROXY")
	if given == "" || slices.ContainsFunc(exceptions, isEveryHost) {
		return &url.URL{}, nil
	}
	if !strings.Contains(given, "://") {
		given = "http://" + given
	}
	next, err := url.Parse(given)
	if err != nil || next.Scheme != "http" {
		return nil, fmt.Errorf("HTTPS_PROXY does not begin with http://")
	}
	if next.Port() == "" {
		next.Host = net.JoinHostPort(next.Hostname(), "80")
	}
	return next, nil
}

// readVariable prefers the name in upper case, as net/http does.
func readVariable(name string) string {
	if value := os.Getenv(name); value != "" {
		return value
	}
	return os.Getenv(strings.ToLower(name))
}

func setVariable(name, value string) {
	os.Setenv(name, value)
	os.Setenv(strings.ToLower(name), value)
}

func isEveryHost(exception string) bool {
	return strings.TrimSpace(exception) == "*"
}

// isOfAWS takes a host with or without a port, or an entry of NO_PROXY.
func isOfAWS(address string) bool {
	host, _, _ := strings.Cut(strings.ToLower(strings.TrimSpace(address)), ":")
	host = "." + strings.TrimSuffix(host, ".")
	return slices.ContainsFunc(domainsOfAWS, func(domain string) bool { return strings.HasSuffix(host, "."+domain) })
}

// accept closes the listener after an error, so that clients fail instead of waiting.
func accept(listener net.Listener, nextProxy string) {
	defer listener.Close()
	for {
		client, err := listener.Accept()
		if err != nil {
			fmt.Fprintf(os.Stderr, "lambdainvoke: the port of HTTPS_PROXY is closed: %v\n", err)
			return
		}
		go serve(client.(*net.TCPConn), nextProxy)
	}
}

// serve relies on a client sending nothing after its CONNECT until it has the response.
func serve(client *net.TCPConn, nextProxy string) {
	defer client.Close()
	var head bytes.Buffer
	reader := textproto.NewReader(bufio.NewReader(io.TeeReader(io.LimitReader(client, maxHeadBytes), &head)))
	line, _ := reader.ReadLine() // after an error, the next read fails too
	_, err := reader.ReadMIMEHeader()
	words := strings.Fields(line)
	switch {
	case err != nil || len(words) != 3 || words[0] != "CONNECT":
		respond(client, "400 lambdainvoke: the proxy in HTTPS_PROXY serves only CONNECT")
	case isOfAWS(words[1]):
		refuse(client, words[1])
	case nextProxy != "":
		connect(client, nextProxy, func(server net.Conn) { _, _ = head.WriteTo(server) })
	default:
		connect(client, words[1], func(net.Conn) { respond(client, "200 OK") })
	}
}

// respond needs no body, because net/http makes the status line its error.
func respond(client net.Conn, status string) {
	fmt.Fprintf(client, "HTTP/1.1 %s\r\n\r\n", status)
}

// refuse also prints its reason, because a handler may ignore the error.
func refuse(client net.Conn, address string) {
	text := fmt.Sprintf("a call for %s was not sent, because tests are isolated; give its client engine.Client() as its HTTPClient, "+
		"or set LAMBDAINVOKE_USE_AWS=1 to use your account", address)
	if _, isPrinted := refusedHosts.LoadOrStore(address, true); !isPrinted {
		fmt.Fprintf(os.Stderr, "A call was refused:\n  %s\n", text)
	}
	if !strings.HasPrefix(address, "dynamodb.") {
		respond(client, "403 lambdainvoke: "+text)
		return
	}
	// The SDK v1 retries a proxy's refusal, and for DynamoDB that takes half a minute. It does not retry an alert.
	respond(client, "200 OK")
	_, _ = client.Read(make([]byte, maxHeadBytes))
	_, _ = client.Write(accessDenied)
	_, _ = io.Copy(io.Discard, client)
}

// connect copies in both directions until the server closes. Each side sees an error as the end of its connection.
func connect(client *net.TCPConn, address string, begin func(server net.Conn)) {
	server, err := net.Dial("tcp", address)
	if err != nil {
		respond(client, "502 "+err.Error())
		return
	}
	defer server.Close()
	begin(server)
	go func() {
		_, _ = io.Copy(server, client)
		_ = server.(*net.TCPConn).CloseWrite()
	}()
	_, _ = io.Copy(client, server)
}
