package datagen

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/textfile"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/connectors/datagen/quickstart"
	"barnabas/internal/connect/localfs"
)

// Plugins returns the source connector.
func Plugins() []connect.Plugin {
	return []connect.Plugin{{Name: "io.confluent.kafka.connect.datagen.DatagenConnector", New: func() connect.Configurable { return new(connector) }}}
}

const (
	keyQuickstart = "quickstart"
	keyString     = "schema.string"
	keyFilename   = "schema.filename"
	keyKeyField   = "schema.keyfield"
)

type connector struct {
	topic                              string
	quickstart, schemaText, schemaFile string
	keyField                           string
	maxIntervalMs, iterations, seed    int64
	seeded                             bool
	access                             localfs.Access
	limits                             *confine.Limits
}

func (c *connector) Define(k *connect.Keys) {
	k.String(&c.topic, "kafka.topic", "", "The topic to write to.").Required()
	k.String(&c.quickstart, keyQuickstart, "", "A built-in schema. Set this, schema.string or schema.filename.").OneOf(append(quickstart.Names(), "")...)
	k.String(&c.schemaText, keyString, "", "The Avro schema of a record, with arg.properties annotations.")
	c.limits.DefinePath(k, &c.schemaFile, keyFilename, "A file on the worker that holds such a schema.")
	k.String(&c.keyField, keyKeyField, "", "The field that becomes the key. Without it a quickstart uses its usual field, and other records have no key.")
	k.Long(&c.maxIntervalMs, "max.interval", 500, "The longest pause before a record, in milliseconds. Each pause is random. 0 means no pauses.")
	k.Long(&c.iterations, "iterations", -1, "The number of records of each task. A number below 1 means no limit.")
	k.Long(&c.seed, "random.seed", 0, "Makes the records the same in each run. They still differ between tasks.").NoDefault()
	_, c.seeded = k.Lookup("random.seed")
	k.NoEffect("the Java connector ignores it too; the key is max.interval", "maxInterval")
	k.NoEffect("the Java connector ignores it too; value.converter sets the format", "format", "output.data.format")
	k.Validate(c.validate)
}

// validate checks all that needs no file.
func (c *connector) validate() error {
	switch {
	case c.quickstart != "" || c.schemaText != "":
		_, err := c.load(nil)
		return err
	case c.schemaFile == "":
		return connect.Invalid(keyQuickstart, "one of %s, %s and %s must be set", keyQuickstart, keyString, keyFilename)
	}
	return nil
}

// Plan implements connect.Planner.
func (c *connector) Plan(_ context.Context, maxTasks int) (connect.Plan, error) {
	tasks := make([]map[string]string, maxTasks)
	for i := range tasks {
		tasks[i] = map[string]string{}
	}
	return connect.Plan{Tasks: tasks}, nil
}

// ExactlyOnce implements connect.ExactlyOnceConnector.
func (c *connector) ExactlyOnce() bool { return true }

func (c *connector) maxInterval() time.Duration {
	const year = 365 * 24 * time.Hour
	return time.Duration(min(max(c.maxIntervalMs, 0), year.Milliseconds())) * time.Millisecond
}

// load returns the model of the first schema that is set. read is nil if no file may be read.
func (c *connector) load(read func(path string) ([]byte, error)) (*model, error) {
	o := modelOptions{keyField: c.keyField, ReadFile: read}
	switch {
	case c.quickstart != "":
		builtIn, _ := quickstart.Named(c.quickstart)
		o.key = keyQuickstart
		if o.keyField == "" {
			o.keyField = builtIn.KeyField
		}
		return newModel(builtIn.Schema(), o)
	case c.schemaText != "":
		o.key = keyString
		return newModel(c.schemaText, o)
	}
	o.key = keyFilename
	o.HideNames = true // invariant 5
	data, err := read(c.schemaFile)
	if builtIn, found := quickstart.InFile(c.schemaFile); found && errors.Is(err, fs.ErrNotExist) {
		return newModel(builtIn.Schema(), o)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %s: %w", keyFilename, c.schemaFile, err)
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %s is not text in UTF-8, or in UTF-16 with a byte-order mark", keyFilename, c.schemaFile)
	}
	return newModel(string(text), o)
}
