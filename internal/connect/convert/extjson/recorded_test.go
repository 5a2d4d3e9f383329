package extjson

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
)

var (
	classpath = flag.String("java", "", "class path with the MongoDB driver's bson 5.6 and mongo-kafka-connect 2.0; needs Java 21 or later")
	record    = flag.Bool("record", false, "with -java, record Java's answers again")
	documents = flag.Int("documents", 150, "number of random documents; any other number needs -java")
)

// recording holds a digest of the questions, and then Java's answers, one a line.
const recording = "testdata/recorded.txt.gz"

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func askJava(t *testing.T, questions []byte, digest string) []byte {
	java := exec.Command("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", *classpath, "testdata/Recorder.java")
	java.Stdin = bytes.NewReader(questions)
	java.Stderr = os.Stderr
	output, err := java.Output()
	check(t, err)
	output = append([]byte(digest+"\n"), output...)
	if *record {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, err := w.Write(output)
		check(t, errors.Join(err, w.Close(), os.WriteFile(recording, packed.Bytes(), 0o644)))
	}
	return output
}

func javaAnswers(t *testing.T, questions []byte) []string {
	digest := fmt.Sprintf("%x", sha256.Sum256(questions))
	var output []byte
	if *classpath != "" {
		output = askJava(t, questions, digest)
	} else {
		packed, err := os.ReadFile(recording)
		check(t, err)
		r, err := gzip.NewReader(bytes.NewReader(packed))
		check(t, err)
		output, err = io.ReadAll(r)
		check(t, err)
	}
	lines := strings.Split(string(output), "\n")
	if lines[0] != digest {
		t.Fatal("the cases have changed; run the test with -java and -record")
	}
	return lines[1:]
}

// difference shows two texts from a little before the place where they part.
func difference(got, want string) string {
	i := 0
	for i < min(len(got), len(want)) && got[i] == want[i] {
		i++
	}
	i = max(0, i-60)
	return fmt.Sprintf(" got %.160s\nwant %.160s", got[i:], want[i:])
}

func testDocuments() (all [][]byte) {
	g := newGenerator(1)
	for _, v := range g.edges {
		all = append(all, documentOf("v", v))
	}
	for range *documents {
		all = append(all, g.document(0))
	}
	return all
}

func TestResultsEqualJavas(t *testing.T) {
	docs := testDocuments()
	texts := lenientTexts()
	for _, doc := range docs {
		for _, format := range formats()[:3] {
			text, err := format.AppendDocument(nil, doc)
			check(t, err)
			texts = append(texts, string(text))
		}
	}
	var questions []byte
	for _, doc := range docs {
		questions = fmt.Appendf(questions, "w %x\n", doc)
	}
	for _, text := range texts {
		questions = fmt.Appendf(questions, "p %x\n", text)
	}
	characters := documentOf("v", stringValue(assignedCharacters()))
	questions = fmt.Appendf(questions, "c %x\n", characters)
	answers := javaAnswers(t, questions)
	for _, doc := range docs {
		for i, format := range formats() {
			got, err := format.AppendDocument(nil, doc)
			if err != nil || string(got) != answers[i] {
				t.Errorf("%+v: error %v\n%s", format, err, difference(string(got), answers[i]))
			}
		}
		answers = answers[len(formats()):]
	}
	for i, text := range texts {
		doc, err := ParseDocument(nil, text)
		got := hex.EncodeToString(doc)
		if err != nil {
			got = "error"
		}
		if got != answers[i] {
			t.Errorf("%.200s: error %v\n%s", text, err, difference(got, answers[i]))
		}
	}
	escaped, err := Format{}.AppendDocument(nil, characters)
	if err != nil || fmt.Sprintf("%x", sha256.Sum256(escaped)) != answers[len(texts)] {
		t.Errorf("Java escapes other characters; error %v", err)
	}
	t.Logf("wrote %d documents in %d formats and parsed %d texts", len(docs), len(formats()), len(texts))
}
