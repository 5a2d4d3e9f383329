package storage

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
)

const formatStandalone = "format -c /DIR/dyn.properties -s -t MkU3OEVBNTcwNTJENDM2Qk "

func TestEveryUserOfACredentialsFileIsAdded(t *testing.T) {
	const ann, bob = "SCRAM-SHA-256=[name=ann,password=hunter2]\n", "SCRAM-SHA-512=[name=bob,password=hunter2]\n"
	for option, file := range map[string]string{
		"--add-scram ": ann + bob,
		"--add-scram=": ann + bob,
		"-S ":          ann + bob,
		"--add ":       ann + bob,
		"--add-s ":     ann + "--add-scram\n" + bob, // a file of arguments, as in Apache Kafka's tool
	} {
		s := newStage(t)
		s.write(t, "users", file)
		output := s.command(t, formatStandalone+option+"@/DIR/users")
		if !strings.Contains(output, "name='ann'") || !strings.Contains(output, "name='bob'") || strings.Contains(output, "hunter2") {
			t.Errorf("%s:\n%s", option, output)
		}
	}
}

func TestCredentialsCanComeFromAPipe(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	_, err = w.WriteString("SCRAM-SHA-256=[name=ann,password=hunter2]\n")
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	output := newStage(t).command(t, fmt.Sprint(formatStandalone, "--add-scram @/dev/fd/", r.Fd()))
	if !strings.Contains(output, "name='ann'") {
		t.Error(output)
	}
}

func TestEveryLineOfACredentialsFileIsAUser(t *testing.T) {
	s := newStage(t)
	s.write(t, "users", "SCRAM-SHA-256=[name=ann,password=a]\rSCRAM-SHA-256=[name=bo,password=b]\r\n\r\nSCRAM-SHA-256=[name=cy,password=c]")
	output := s.command(t, formatStandalone+"--add-scram @/DIR/users")
	for _, name := range []string{"ann", "bo", "cy"} {
		if !strings.Contains(output, "name='"+name+"'") {
			t.Errorf("%s is missing: %s", name, output)
		}
	}
}

func TestCredentialsFileWithoutAUserIsRefused(t *testing.T) {
	s := newStage(t)
	s.write(t, "users", "")
	if output := s.command(t, formatStandalone+"--add-scram @/DIR/users"); !strings.Contains(output, "[exit 1]") {
		t.Error(output)
	}
}

func TestMistakesInACredentialDoNotPrintThePassword(t *testing.T) {
	s := newStage(t)
	s.write(t, "users", "SCRAM-SHA-256=[name=ann,hunter2]\n")
	for _, argument := range []string{"@/DIR/users", "SCRAM-SHA-256=[name=ann,password=first,hunter2]", "SCRAM-SHA-256=[name=ann,password=hunter2,iterations=1]"} {
		output := s.command(t, formatStandalone+"--add-scram "+argument)
		if !strings.Contains(output, "[exit 1]") || strings.Contains(output, "hunter2") {
			t.Errorf("%s:\n%s", argument, output)
		}
	}
}
