package debezium

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"barnabas/test/kit"
)

//go:embed Sinks.java
var sinksProgram []byte

// SinkJob is a configuration of Debezium's JDBC sink, and the records that it gets from offset 0 of partition 0.
type SinkJob struct {
	Config  map[string]string
	Records []SinkRecord
}

// SinkRecord has its key and value in JSON with schemas. An empty text is null.
type SinkRecord struct {
	Topic, Key, Value string
	Headers           [][2]string
}

// RunJDBCSink runs jobs in one Java virtual machine, which keeps its files in dir. It returns each job's error, or "".
func RunJDBCSink(dir string, jobs []SinkJob) (failures []string, err error) {
	apache, err := kit.InstallApache()
	if err != nil {
		return nil, err
	}
	plugins, err := kit.InstallDebeziumJDBC()
	if err != nil {
		return nil, err
	}
	input, err := json.Marshal(jobs)
	if err != nil {
		return nil, err
	}
	for name, content := range map[string][]byte{"Sinks.java": sinksProgram, "jobs.json": input} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			return nil, err
		}
	}
	cmd := apache.ProgramWith(filepath.Join(plugins, "jdbc"), "768m", "-XX:TieredStopAtLevel=1", "-Duser.timezone=UTC", "-Dfile.encoding=UTF-8",
		filepath.Join(dir, "Sinks.java"), filepath.Join(dir, "jobs.json"), filepath.Join(dir, "errors.json"))
	if log, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("running Debezium's JDBC sink: %w: %s", err, log[max(0, len(log)-4096):])
	}
	output, err := os.ReadFile(filepath.Join(dir, "errors.json"))
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(output, &failures)
	return failures, err
}
