package registry

import (
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"barnabas/internal/httpd"
	"barnabas/internal/services/registry/catalog"
	"barnabas/internal/services/registry/rights"
)

const contentType = "application/vnd.schemaregistry.v1+json"

// params describes parameters by their names.
func params(names string) (list []httpd.Param) {
	known := []httpd.Param{
		{Name: "id", Type: "integer"},
		{Name: "version", Type: "string", Description: "A version number, or latest."},
		{Name: "subject", Type: "string", Description: "A subject or context in which to look the id up."},
		{Name: "subjectPrefix", Type: "string", Description: "Only subjects that begin with this. :*: stands for all contexts."},
		{Name: "contextPrefix", Type: "string", Description: "Only contexts that begin with this."},
		{Name: "format", Type: "string", Description: "serialized for a Protobuf descriptor, resolved for Avro without references."},
		{Name: "key", Type: "string", Description: "A metadata property. May be repeated."},
		{Name: "value", Type: "string", Description: "The value of the key at the same position."},
		{Name: "offset", Type: "integer", Description: "How many results to skip."},
		{Name: "limit", Type: "integer", Description: "The greatest number of results."},
		{Name: "deleted", Type: "boolean", Description: "Include what is soft-deleted."},
		{Name: "deletedOnly", Type: "boolean", Description: "Only what is soft-deleted."},
		{Name: "latestOnly", Type: "boolean", Description: "Only the last version of each subject."},
		{Name: "normalize", Type: "boolean", Description: "Normalize the schema first."},
		{Name: "permanent", Type: "boolean", Description: "Remove what has been soft-deleted."},
		{Name: "verbose", Type: "boolean", Description: "Return the reasons."},
		{Name: "fetchMaxId", Type: "boolean", Description: "Return the context's greatest id."},
		{Name: "defaultToGlobal", Type: "boolean", Description: "Fall back to the context's or the registry's setting."},
		{Name: "force", Type: "boolean", Description: "In a registration, skip the compatibility check. For a mode, allow IMPORT although schemas exist."},
		{Name: "findTags", Type: "string", Description: "List the records and fields with this tag, or with any for *. May be repeated."},
		{Name: "referenceFormat", Type: "string", Description: "qualified adds the context to the subjects of references."},
		{Name: "aliases", Type: "boolean", Description: "Also match the prefix against aliases, and list them."},
		{Name: "ruleType", Type: "string", Description: "Only schemas with a rule of this type."},
		{Name: "deletedAsNegative", Type: "boolean", Description: "Include soft-deleted versions, as negative numbers."},
		{Name: "recursive", Type: "boolean", Description: "Also delete the modes of a context's subjects."},
	}
	for name := range strings.FieldsSeq(names) {
		list = append(list, known[slices.IndexFunc(known, func(p httpd.Param) bool { return p.Name == name })])
	}
	return list
}

func (g *registry) routes() (routes []httpd.Route) {
	produces := []string{contentType, "application/vnd.schemaregistry+json", "application/json"}
	add := func(request, paramNames, summary string, body, response any, op operation) {
		method, path, _ := strings.Cut(request, " ")
		routes = append(routes, httpd.Route{Method: method, Path: path, Summary: summary, Params: params(paramNames), Body: body, Response: response,
			Produces: produces, Consumes: slices.Concat(produces, []string{"application/octet-stream"}), Change: op.change, Handle: g.afterStart(op.handle)})
	}
	const paged = " offset limit"
	const version = "/subjects/{subject}/versions/{version}"
	var anyJSON json.RawMessage
	toRead := onSubject(rights.Read)
	toDelete := onSubject(rights.Delete)
	toConfigure := onSettings(rights.Configure)

	add("GET /", "", "Check that the registry responds.", nil, struct{}{}, forAnyLogin(func(*httpd.Request) (any, error) { return struct{}{}, nil }))
	add("GET /subjects", "subjectPrefix deleted deletedOnly"+paged, "List subjects.", nil, []string{}, g.lists(listSubjects))
	add("POST /subjects/{subject}", "normalize format deleted", "Find the version that has a schema.", schemaRequest{}, versionResponse{},
		g.compares(toLookUp, lookUp))
	add("DELETE /subjects/{subject}", "permanent", "Delete all versions of a subject.", nil, []int32{},
		g.changes("DeleteSubject", toDelete, withoutBody(deleteSubject)))
	add("GET /subjects/{subject}/metadata", "key value format deleted", "Get the last version with given metadata.", nil, versionResponse{},
		g.reads(toRead, latestWithMetadata))
	add("GET /subjects/{subject}/versions", "deleted deletedOnly deletedAsNegative"+paged, "List the versions of a subject.", nil, []int32{},
		g.reads(toRead, listVersions))
	add("POST /subjects/{subject}/versions", "normalize format force", "Register a schema.", schemaRequest{}, registerResponse{},
		g.registers("RegisterSchema", toRegister, register))
	add("POST "+version+"/tags", "version", "Register a version again with other tags, metadata or rules.", catalog.TagRequest{}, registerResponse{},
		g.changes("TagSchema", onSubject(rights.Override), g.tagVersion))
	add("GET "+version, "version format deleted findTags referenceFormat", "Get a version.", nil, versionResponse{},
		g.reads(toReadVersion, getVersion))
	add("DELETE "+version, "version permanent", "Delete a version.", nil, int32(0),
		g.changes("DeleteSchemaVersion", toDelete, deleteVersion))
	add("GET "+version+"/schema", "version format deleted", "Get only the text of a version.", nil, anyJSON,
		g.reads(toReadVersion, getVersionText))
	add("GET "+version+"/referencedby", "version deleted"+paged, "List the ids of the schemas that refer to a version.", nil, []int32{},
		g.reads(toRead, listReferrers))
	add("POST /compatibility/subjects/{subject}/versions", "normalize verbose", "Check whether a schema could be registered.", schemaRequest{}, verdict{},
		g.compares(toCompare, check))
	add("POST /compatibility"+version, "version normalize verbose", "Check a schema against one version.", schemaRequest{}, verdict{},
		g.compares(toCompare, check))

	add("GET /schemas", "subjectPrefix deleted latestOnly aliases ruleType"+paged, "List versions with their schemas.", nil, []versionResponse{}, g.lists(listSchemas))
	add("GET /schemas/types", "", "List the schema types.", nil, []string{}, forAnyLogin(listTypes))
	add("GET /schemas/ids/{id}", "id subject format fetchMaxId findTags referenceFormat", "Get a schema by its id.", nil, schemaResponse{}, forAnyLogin(g.getByID))
	add("GET /schemas/ids/{id}/schema", "id subject format", "Get only the text of a schema.", nil, anyJSON,
		forAnyLogin(g.getTextByID))
	add("GET /schemas/ids/{id}/subjects", "id subject deleted"+paged, "List the subjects that have a schema.", nil, []string{},
		g.lists(g.listSubjectsOfID))
	add("GET /schemas/ids/{id}/versions", "id subject deleted"+paged, "List the versions that have a schema.", nil, []subjectVersion{},
		g.lists(g.listVersionsOfID))
	add("GET /schemas/guids/{guid}", "format", "Get a schema by its GUID.", nil, schemaResponse{},
		forAnyLogin(g.getByGUID))
	add("GET /schemas/guids/{guid}/ids", "", "List the ids of a schema in all contexts.", nil, []contextID{}, g.lists(listIDsOfGUID))

	for _, scope := range [][2]string{{"", "the registry"}, {"/{subject}", "a subject or context"}} {
		path := scope[0]
		of := " of " + scope[1] + "."
		add("GET /config"+path, "defaultToGlobal", "Get the configuration"+of, nil, catalog.Config{},
			g.reads(onSettings(rights.Read), getConfig))
		add("PUT /config"+path, "", "Change the configuration"+of, catalog.ConfigUpdate{}, catalog.ConfigUpdate{},
			g.changes("AlterRegistryConfig", toConfigure, g.updateConfig))
		add("DELETE /config"+path, "", "Delete the configuration"+of, nil, catalog.Config{},
			g.changes("DeleteRegistryConfig", toConfigure, withoutBody(deleteConfig)))
		add("GET /mode"+path, "defaultToGlobal", "Get the mode"+of, nil, modeBody{},
			g.reads(onSettings(rights.Read), getMode))
		add("PUT /mode"+path, "force", "Set the mode"+of, modeBody{}, modeBody{},
			g.changes("AlterRegistryMode", toConfigure, g.setMode))
		add("DELETE /mode"+path, "recursive", "Delete the mode"+of, nil, modeBody{},
			g.changes("DeleteRegistryMode", toConfigure, withoutBody(deleteMode)))
	}
	add("GET /contexts", "contextPrefix"+paged, "List contexts.", nil, []string{}, g.lists(listContexts))
	add("DELETE /contexts/{context}", "", "Delete an empty context.", nil, nil,
		g.changes("DeleteContext", toConfigure, deleteContext))
	add("GET /v1/metadata/id", "", "Get the ids of the cluster and the registry.", nil, clusterIDs{},
		forAnyLogin(g.getClusterIDs))
	add("GET /v1/metadata/version", "", "Get the version of the server.", nil, serverVersion{},
		forAnyLogin(g.getServerVersion))
	return routes
}

// rewriteContextPrefix turns /contexts/NAME/REST into REST with qualified subjects, so that a
// client whose base URL ends in /contexts/NAME works within that context.
func rewriteContextPrefix(r *http.Request) {
	rest, prefixed := strings.CutPrefix(r.URL.EscapedPath(), "/contexts/")
	segments := strings.Split(rest, "/")
	if !prefixed || len(segments) < 2 {
		return
	}
	name, _ := url.PathUnescape(segments[0]) // the escaped path is well-formed
	qualify := func(subject string) string {
		if strings.HasPrefix(subject, ":.") || strings.HasPrefix(subject, ":*:") {
			return subject
		}
		return catalog.Qualify(contextNamed(name), subject)
	}
	segments = segments[1:]
	at := 1 // the position of the subject
	if segments[0] == "compatibility" {
		at = 2
	}
	query := r.URL.Query()
	switch scoped := segments[0] == "config" || segments[0] == "mode"; {
	case len(segments) > at && (scoped || segments[at-1] == "subjects"):
		subject, _ := url.PathUnescape(segments[at])
		segments[at] = url.PathEscape(qualify(subject))
	case scoped && qualify("") != "":
		segments = append(segments, url.PathEscape(qualify("")))
	case len(segments) == 1:
		query.Set("subjectPrefix", qualify(query.Get("subjectPrefix")))
	default:
		query.Set("subject", qualify(query.Get("subject")))
	}
	r.URL.RawPath = "/" + strings.Join(segments, "/")
	r.URL.RawQuery = query.Encode()
	r.URL.Path, _ = url.PathUnescape(r.URL.RawPath)
}

// contextNamed returns the context that a path names as "name", ".name" or ":.name:".
func contextNamed(text string) string { return "." + strings.TrimPrefix(strings.Trim(text, ":"), ".") }
