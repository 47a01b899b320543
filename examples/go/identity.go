package lambdainvoke

// This file moves an engine whose first use is Load to the region and the account of CDK's stacks.

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
)

const (
	defaultRegion  = "us-east-1"
	defaultAccount = "000000000000"
)

// oldAddress matches the start of an ARN that addresses a resource, in JSON, a form or Lambda's path. In a message, these delimiters are escaped.
var oldAddress = regexp.MustCompile(`((?:(?:Arn|ARN|Endpoint)(?:=|": ?")|/functions/)arn(?::|%3A)aws(?::|%3A)[a-z0-9-]+(:|%3A))` +
	defaultRegion + `(?::|%3A)` + defaultAccount)

type identity struct {
	isChosen bool     // the test has set a region or an account
	nUses    int      // the calls that may have left state in the engine or its emulator
	hasMoved bool     // to the values of CDK's stacks
	notes    []string // for a failed test; they are no warnings, because a test may assert that there are none
}

// configure is like do, but does not count as a use of the engine.
func (e *Engine) configure(f func() error) {
	e.t.Helper()
	e.do(func() error {
		e.identity.nUses--
		return f()
	})
}

// adoptIdentity runs with the lock.
func (e *Engine) adoptIdentity(path string) error {
	region, account := findCDKIdentity(path)
	region, account = orDefault(region, e.config.Region), orDefault(account, e.config.Account)
	if region == e.config.Region && account == e.config.Account {
		return nil
	}
	if e.identity.isChosen || e.identity.nUses > 0 {
		e.identity.notes = append(e.identity.notes, fmt.Sprintf("The engine has the region %s and the account %s. "+
			"To match the CDK stacks, use Config{Region: %q, Account: %q}.", e.config.Region, e.config.Account, region, account))
		return nil
	}
	e.identity.notes = append(e.identity.notes, fmt.Sprintf("The engine has moved to the region %s and the account %s for the CDK stacks. "+
		"To keep the defaults, use NewWithConfig(t, Config{Region: %q}).", region, account, defaultRegion))
	e.identity.hasMoved = true
	e.config.Region, e.config.Account = region, account
	e.native.close()
	e.native = native{}
	return e.open()
}

// translateARNs lets an SDK's request with an ARN of the default region and account reach the resource in an engine that has moved.
func (e *Engine) translateARNs(service, target string, body []byte) (string, []byte) {
	if !e.identity.hasMoved || service == "" {
		return target, body
	}
	address := "${1}" + e.config.Region + "${2}" + e.config.Account
	if service == "lambda" { // its body is the user's data
		return oldAddress.ReplaceAllString(target, address), body
	}
	return target, oldAddress.ReplaceAll(body, []byte(address))
}

// redirect keeps an emulator's data in the default region, where clients that bypass the engine expect it. An emulator reads the region
// from the signature. The names of buckets are global.
func (e *Engine) redirect(service string, header http.Header) {
	if e.identity.hasMoved && service != "s3" {
		header.Set("Authorization", strings.Replace(header.Get("Authorization"), "/"+e.config.Region+"/", "/"+defaultRegion+"/", 1))
	}
}
