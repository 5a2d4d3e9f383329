package store

import "barnabas/internal/connect/confine"

const (
	// ownedVersion is that of the format of ownedValue, which docs/formats/connect-owners.md specifies.
	ownedVersion = 1
	// placeholderClass is no plugin's name. A worker that reads only the placeholder reports it in the status.
	placeholderClass = "OwnedConnectorThatNeedsBarnabas06"
)

// ownedValue holds the properties of a connector or task that has an owner. A worker of release 0.5 or of Apache Kafka
// would run them with its own login and files, and nothing keeps such a worker from leading a group or from being its only
// member. So the member that those workers read has only a placeholder, which fails there and keeps the name taken.
type ownedValue struct {
	Version    int               `json:"version"`
	Properties map[string]string `json:"properties"`
}

// ownedProperties returns the value of a record whose properties name an owner.
func ownedProperties(properties map[string]string) propertiesValue {
	placeholder := map[string]string{"name": properties["name"], "connector.class": placeholderClass, confine.OwnerKey: properties[confine.OwnerKey]}
	return propertiesValue{Properties: placeholder, Owned: &ownedValue{Version: ownedVersion, Properties: properties}}
}

// decodeOwned returns nil unless a value has owned properties that this release can read.
func decodeOwned(data []byte) map[string]string {
	value, err := decode[struct {
		Owned ownedValue `json:"barnabas.owned"`
	}](data)
	if err != nil || value.Owned.Version != ownedVersion {
		return nil
	}
	return value.Owned.Properties
}

// Owner returns the user who owns the connector, or "" for the administrators.
func (c *Connector) Owner() string { return confine.OwnerOf(c.Config) }
