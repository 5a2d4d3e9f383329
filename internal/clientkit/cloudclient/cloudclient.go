// Package cloudclient opens the clients of the tools, the services and Connect. Its constructors are
// those of client, with the login to Amazon MSK, which client leaves out because it links AWS's SDK.
// A test in internal/dev/arch keeps these programs from calling client's constructors.
package cloudclient

import (
	"barnabas/client"
	"barnabas/client/mskiam"
)

// Constructor opens a client of type C.
type Constructor[C any] = func(client.Properties, ...client.Option) (C, error)

// Logins returns the options that the constructors of this package add.
func Logins() []client.Option { return []client.Option{mskiam.Login()} }

// WithLogins adds Logins to a constructor, for packages that must not link AWS's SDK themselves.
func WithLogins[C any](open Constructor[C]) Constructor[C] {
	return func(properties client.Properties, options ...client.Option) (C, error) {
		return open(properties, append(Logins(), options...)...)
	}
}

// NewAdmin is client.NewAdmin with Logins.
func NewAdmin(properties client.Properties, options ...client.Option) (*client.Admin, error) {
	return WithLogins(client.NewAdmin)(properties, options...)
}

// NewProducer is client.NewProducer with Logins.
func NewProducer(properties client.Properties, options ...client.Option) (*client.Producer, error) {
	return WithLogins(client.NewProducer)(properties, options...)
}

// NewConsumer is client.NewConsumer with Logins.
func NewConsumer(properties client.Properties, options ...client.Option) (*client.Consumer, error) {
	return WithLogins(client.NewConsumer)(properties, options...)
}

// NewShareConsumer is client.NewShareConsumer with Logins.
func NewShareConsumer(properties client.Properties, options ...client.Option) (*client.ShareConsumer, error) {
	return WithLogins(client.NewShareConsumer)(properties, options...)
}

// Check returns the error that a constructor would report for properties. It opens nothing.
//
//go:noinline
func Check(kind client.Kind, properties client.Properties) error {
	_, _, err := client.Options(kind, properties)
	return err
}
