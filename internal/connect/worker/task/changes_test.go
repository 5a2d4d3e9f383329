package task

import (
	"log/slog"
	"slices"
	"testing"

	"barnabas/connect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/convert"
	"barnabas/internal/connect/transform"
	"barnabas/internal/connect/worker/plugins"
)

func TestChangesOfConvertersAndTransformsAreLogged(t *testing.T) {
	w := newWorld(t, false)
	log := new(testwait.Log)
	w.runner.Log = slog.New(slog.NewTextHandler(log, nil))
	var err error
	w.runner.Plugins, err = plugins.New(slices.Concat(convert.Plugins(), transform.Plugins(), []connect.Plugin{
		{Name: "NumberSource", New: func() connect.Configurable { return &numberSource{w: w} }},
		{Name: "ListSink", New: func() connect.Configurable { return &listSink{w: w} }},
		{Name: "test.Drop", New: func() connect.Configurable { return drop{} }},
	}))
	must(t, err)
	w.poll = emit(`{"a":"€"}`, `{"user_id":1,"user":{"id":2}}`)
	w.start(sourceConfig("key.converter=StringConverter", "value.converter=StringConverter", "value.converter.converter.encoding=US-ASCII"))
	w.start(sinkConfig("key.converter=StringConverter", "value.converter=JsonConverter", "value.converter.schemas.enable=false",
		"transforms=flat,drop", "transforms.drop.type=test.Drop", // The sink accepts only text.
		"transforms.flat.type=org.apache.kafka.connect.transforms.Flatten$Value", "transforms.flat.delimiter=_"))
	log.Await(t, "converter=value.converter topic=data advice=", `transform=flat topic=data partition=0 offset=1 field=user_id`)
}
