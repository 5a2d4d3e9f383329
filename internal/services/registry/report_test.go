package registry_test

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

type registryLog struct{ testwait.Log }

// has waits for the end of the report. It returns whether one line has all parts, and no line a
// part that follows "!".
func (l *registryLog) has(t *testing.T, parts []string) bool {
	t.Helper()
	text := l.Await(t, "checked the stored schemas")
	return slices.ContainsFunc(strings.Split(text, "\n"), func(line string) bool {
		return !slices.ContainsFunc(parts, func(part string) bool {
			if unwanted, negated := strings.CutPrefix(part, "!"); negated {
				return strings.Contains(text, unwanted)
			}
			return !strings.Contains(line, part)
		})
	})
}

func startLogged(t *testing.T, addr string) (url string, stop func(), log *registryLog) {
	t.Helper()
	log = &registryLog{}
	url, stop = registrytest.StartWithLog(t, addr, io.MultiWriter(log, t.Output()))
	return url, stop, log
}

func TestTheReportNamesManySubjectsInFewLines(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, kafkatest.Topic("_schemas", 1, "cleanup.policy=compact")).Addr()
	p, err := client.NewProducer(client.Properties{"bootstrap.servers": addr})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 10_050 {
		value := []string{`{"id":1,"schema":"{"}`, `{`}[i%2]
		p.Send(t.Context(), client.ProducerRecord{Topic: "_schemas", Value: []byte(value),
			Key: fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":"s%05d","version":1,"magic":1}`, i)}, nil)
	}
	if err := errors.Join(p.Flush(t.Context()), p.Close()); err != nil {
		t.Fatal(err)
	}
	log := &registryLog{}
	registrytest.StartWithLog(t, addr, log)
	if !log.has(t, []string{"affected=10050", "unlisted=50"}) || !log.has(t, []string{"s09999", "!s10000"}) || strings.Count(log.String(), "\n") > 350 {
		t.Errorf("the log has %d lines and ends with %s", strings.Count(log.String(), "\n"), log.String()[len(log.String())-300:])
	}
}

func TestTheFileSetsTheDefaultsOfValidation(t *testing.T) {
	t.Parallel()
	url, _ := registrytest.Start(t, testnode.Start(t).Addr(), "schema.validate.fields=true", "schema.validate.new.schemas=false")
	const reserving = `,"metadata":{"properties":{"confluent:reserved":"a"}}}`
	if status, response := call(url, "POST", "/subjects/s/versions", `{"schema":`+record("pg-prod.R", "a:int")+reserving); status != 409 {
		t.Errorf("a reserved field gets %d %s", status, response)
	}
	if status, response := call(url, "POST", "/subjects/s/versions", `{"schema":`+record("pg-prod.R", "b:int")+reserving); status != 200 {
		t.Errorf("an invalid namespace gets %d %s", status, response)
	}
}
