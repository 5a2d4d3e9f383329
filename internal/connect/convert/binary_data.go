package convert

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/convert/codec"
	"barnabas/internal/formats/registryclient"
	"barnabas/serde"
)

const (
	binaryDataClass = "io.debezium.converters.BinaryDataConverter"
	delegateKey     = "delegate.converter.type"
	delegatePrefix  = delegateKey + "."
)

// binaryData is Debezium's converter for outbox payloads that the application has serialized. It writes bytes
// as they are and leaves other values, such as heartbeats, to its delegate. It reads everything as bytes.
type binaryData struct {
	// delegate is nil if none is configured.
	delegate connect.Converter
	// delegated is set if the delegate has written the last key or value.
	delegated bool
	// limits and inherited are for the delegate.
	limits    *confine.Limits
	inherited registryclient.Inheritance
}

// Confine implements confine.Plugin.
func (c *binaryData) Confine(limits *confine.Limits) { c.limits = limits }

// InheritRegistry gives the delegate the worker's connection, before Define.
func (c *binaryData) InheritRegistry(inherited registryclient.Inheritance) { c.inherited = inherited }

func binaryDataPlugin() connect.Plugin {
	return connect.Plugin{Name: binaryDataClass, Aliases: []string{"io.debezium.converters.ByteBufferConverter"},
		New: func() connect.Configurable { return new(binaryData) }}
}

// findDelegate returns the built-in converter with a full class name.
func findDelegate(class string) (connect.Plugin, bool) {
	for _, p := range Plugins() {
		if p.Name == class && class != binaryDataClass {
			_, converts := p.New().(connect.Converter)
			return p, converts
		}
	}
	return connect.Plugin{}, false
}

func (c *binaryData) Define(k *connect.Keys) {
	k.String(new(string), delegateKey, "", "Full class name of the built-in converter for values that are not bytes. Its keys follow this one and a dot.").Type("CLASS").NoDefault()
	k.NoEffect("the worker tells the converter whether it converts a key, a value or a header", "converter.type")
	class, _ := k.Lookup(delegateKey)
	class = strings.TrimSpace(class)
	if class == "" {
		return
	}
	plugin, found := findDelegate(class)
	if !found {
		k.Validate(func() error {
			return connect.Invalid(delegateKey, "%s is not the full name of another built-in converter, such as %s", class, jsonClass)
		})
		return
	}
	properties := defineDelegateKeys(k, connect.Configure(plugin.New(), nil).Definitions)
	k.Validate(func() (err error) {
		c.delegate = plugin.New().(connect.Converter)
		c.delegate.(confine.Plugin).Confine(c.limits) // Every built-in converter is one.
		if user, ok := c.delegate.(*registryConverter); ok {
			user.InheritRegistry(c.inherited)
		}
		for _, mistake := range connect.Configure(c.delegate, properties()).Errors {
			err = errors.Join(err, connect.Invalid(strings.TrimSuffix(delegatePrefix+mistake.Key, "."), "%s", mistake.Message))
		}
		return err
	})
}

// defineDelegateKeys declares a delegate's keys under delegatePrefix, so that the worker knows which are secret, unknown
// or without effect. The result returns the delegate's properties after they have been parsed.
func defineDelegateKeys(k *connect.Keys, definitions []connect.Definition) func() map[string]string {
	plain := map[string]string{}
	prefixed := map[string]*map[string]string{}
	for _, d := range definitions {
		kind := d.Type
		if d.Refused {
			kind = "PASSWORD" // its value may be a secret
		}
		for _, name := range slices.Concat([]string{d.Name}, d.Aliases) {
			switch {
			case d.NoEffect:
				k.NoEffect(d.Doc, delegatePrefix+name)
			case strings.HasSuffix(name, "."), strings.HasSuffix(name, "*"):
				entries := new(map[string]string)
				prefixed[strings.TrimSuffix(name, "*")] = entries
				k.Prefixed(entries, delegatePrefix+name, d.Doc).Type(kind)
			default:
				k.String(new(string), delegatePrefix+name, "", d.Doc).Type(kind).NoDefault()
				if text, set := k.Lookup(delegatePrefix + name); set {
					plain[name] = text
				}
			}
		}
	}
	return func() map[string]string {
		all := maps.Clone(plain)
		for prefix, entries := range prefixed {
			for rest, text := range *entries {
				all[prefix+rest] = text
			}
		}
		return all
	}
}

// isBinary reports whether a value is bytes, or a null whose schema does not say otherwise.
func isBinary(v connect.Value) bool {
	if v.IsNull() {
		return v.Schema() == nil || v.Schema().Type() == connect.Bytes
	}
	return v.Type() == connect.Bytes && v.Logical() == connect.NoLogical
}

func errNoDelegate() error {
	return fmt.Errorf("the value is not bytes, so %s must name a converter that can write it, such as %s", delegateKey, jsonClass)
}

func (c *binaryData) Append(at *serde.Site, dst []byte, v connect.Value) ([]byte, error) {
	c.delegated = false
	if isBinary(v) {
		return bytesFormat{}.append(dst, v)
	}
	if c.delegate == nil {
		return nil, errNoDelegate()
	}
	c.delegated = true
	return c.delegate.Append(at, dst, v)
}

func (c *binaryData) AppendHeader(dst []byte, topic, key string, v connect.Value) ([]byte, error) {
	if isBinary(v) {
		return bytesFormat{}.append(dst, v)
	}
	delegate, ok := c.delegate.(connect.HeaderConverter)
	if !ok {
		return nil, errNoDelegate()
	}
	return delegate.AppendHeader(dst, topic, key, v)
}

func (*binaryData) Decode(_ *serde.Site, b []byte) (connect.Value, error) {
	return bytesFormat{}.decode(b)
}

func (*binaryData) DecodeHeader(_, _ string, b []byte) (connect.Value, error) {
	return bytesFormat{}.decode(b)
}

// AddedHeaders is called by the worker after Append. It returns the headers in which the delegate names its schema.
func (c *binaryData) AddedHeaders() []client.Header {
	if delegate, ok := c.delegate.(*apicurioConverter); ok && c.delegated {
		return delegate.AddedHeaders()
	}
	return nil
}

// WritesPlainJSON reports whether the delegate writes JSON without a schema.
func (c *binaryData) WritesPlainJSON() bool {
	delegate, ok := c.delegate.(*converter)
	return ok && delegate.WritesPlainJSON()
}

// ReportChanges is called by the worker before the first record.
func (c *binaryData) ReportChanges(to *codec.Changes) {
	if delegate, ok := c.delegate.(interface{ ReportChanges(*codec.Changes) }); ok {
		delegate.ReportChanges(to)
	}
}

func (c *binaryData) Close() error {
	if delegate, ok := c.delegate.(io.Closer); ok {
		return delegate.Close()
	}
	return nil
}
