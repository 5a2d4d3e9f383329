package dbconn

import (
	"slices"
	"strings"
)

// The parameters that have no equivalent and cannot be ignored, in lower case.
const (
	// securityWords are parts of the names of parameters about encryption, logins, the route to the
	// server, or Java classes that see each statement. They also catch most misspellings.
	securityWords = "ssl tls cert truststore keystore publickey auth password credential gss kerberos jaas sspi spnego " +
		"socketfactory socks interceptor plugin"
	// dataParameters choose another server or database, run statements, or change values.
	dataParameters = "host port dbname database pghost pgport pgdbname service replication localsocket pipe namedpipepath " +
		"propertiestransform initsql transactionisolation timezone maxrows connectioncollation jdbccomplianttruncation " +
		"yearisdatetype sendfractionalseconds sendfractionalsecondsfortime forceconnectiontimezonetosession padcharswithspace " +
		"blobsarestrings functionsneverreturnblobs transformedbitisboolean useoldaliasmetadatabehavior"
	// neutralValues are the values with which those parameters ask for what happens anyway.
	neutralValues = "ssl=false usessl=false requiressl=false verifyservercertificate=false allowpublickeyretrieval=true " +
		"allowpublickeyretrieval=false sslnegotiation=postgres jaaslogin=false replication=false timezone=disable maxrows=-1 " +
		"jdbccomplianttruncation=true yearisdatetype=true sendfractionalseconds=true sendfractionalsecondsfortime=true " +
		"forceconnectiontimezonetosession=false padcharswithspace=false blobsarestrings=false functionsneverreturnblobs=false " +
		"transformedbitisboolean=false useoldaliasmetadatabehavior=false"
)

// checkIgnorable returns an error unless a parameter that has no equivalent can be ignored. key is in lower case.
func checkIgnorable(key, value string) error {
	if slices.Contains(strings.Fields(neutralValues), key+"="+strings.ToLower(value)) {
		return nil
	}
	security := slices.ContainsFunc(strings.Fields(securityWords), func(word string) bool { return strings.Contains(key, word) })
	if security || slices.Contains(strings.Fields(dataParameters), key) {
		return errUnsafeParameter
	}
	return nil
}
