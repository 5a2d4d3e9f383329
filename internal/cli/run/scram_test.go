package run

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/security/scram"
)

func TestAddSCRAMReachesTheFormatAndQuotesNoPassword(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "users")
	if err := os.WriteFile(file, []byte("SCRAM-SHA-256=[name=a,password=p]\r\n\r\nSCRAM-SHA-512=[name=b,password=p]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	a, err := parse([]string{"--add-scram", "@" + file, "--add-scram", "SCRAM-SHA-256=[name=c,password=p]"})
	if err != nil {
		t.Fatal(err)
	}
	if o, err := configure(a, []string{"HOME=" + dir}, slog.New(slog.DiscardHandler)); err != nil || len(o.Cluster.Credentials) != 3 {
		t.Errorf("%d credentials, %v", len(o.Cluster.Credentials), err)
	}
	if _, err := readSCRAMUsers([]string{"SCRAM-SHA-256=[name=a,password=p,hunter2]"}); err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Error(err)
	}
	if _, err := parse([]string{"server.properties", "--add-scram", "x"}); err == nil {
		t.Error("--add-scram is accepted where nothing is formatted")
	}
}

func TestUsersInBitnamisVariablesReachTheFormat(t *testing.T) {
	const password = `a,"b]=`
	environ := []string{"HOME=" + t.TempDir(), "KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:9092", "KAFKA_CFG_SASL_ENABLED_MECHANISMS=SCRAM-SHA-512",
		"KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=SASL_PLAINTEXT:SASL_PLAINTEXT", "KAFKA_INTER_BROKER_USER=node", "KAFKA_INTER_BROKER_PASSWORD=" + password}
	a, err := parse([]string{"--add-scram", "SCRAM-SHA-256=[name=c,password=p]"})
	if err != nil {
		t.Fatal(err)
	}
	o, err := configure(a, environ, slog.New(slog.DiscardHandler))
	if err != nil || len(o.Cluster.Credentials) != 2 {
		t.Fatalf("%d credentials, %v", len(o.Cluster.Credentials), err)
	}
	record := o.Cluster.Credentials[0].Message.(*metarec.UserScramCredentialRecord)
	salted, err := scram.SHA512.SaltPassword(password, record.Salt, record.Iterations)
	if stored, _ := scram.SHA512.Keys(salted); err != nil || record.Name != "node" || !bytes.Equal(stored, record.StoredKey) {
		t.Errorf("the record of %s does not have the password (%v)", record.Name, err)
	}
}
