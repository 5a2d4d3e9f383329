// Package profile stores named clusters, and decides which cluster a command reaches and with
// which credentials. It opens no connection.
//
// A profile is the file profiles/NAME.properties in the configuration directory. It has the
// properties of a Kafka client and of the clients of a schema registry and of Connect,
// and the number of its format in barnabas.profile.version; without that key it has format 1.
// The file current-profile holds the name of the profile that applies when no other is chosen.
//
// A profile's properties are used only with its own addresses, and no error quotes a value from
// its file.
//
// Files:
//
//	profile.go  Profile: its checks, and what may be shown of it
//	store.go    the files
//	resolve.go  Cluster: a profile combined with a command line
//	services.go  what the registry, Connect and another user get of its login and certificates
package profile
