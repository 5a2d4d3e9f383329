package httpd

import (
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

type object = map[string]any

// openAPI returns the service's OpenAPI 3.0 document.
func (s *Service) openAPI() object {
	types := schemaSet{components: object{}, names: map[reflect.Type]string{}}
	paths := map[string]object{}
	for i := range s.Routes {
		route := &s.Routes[i]
		if paths[route.Path] == nil {
			paths[route.Path] = object{}
		}
		paths[route.Path][strings.ToLower(route.Method)] = s.operation(route, types)
	}
	return object{"openapi": "3.0.3", "info": object{"title": s.Title, "version": s.Version}, "paths": paths,
		"components": object{"schemas": types.components}}
}

func (s *Service) operation(route *Route, types schemaSet) object {
	content := func(mediaTypes []string, sample any) object {
		if len(mediaTypes) == 0 {
			mediaTypes = []string{s.ContentType}
		}
		byType := object{}
		for _, name := range mediaTypes {
			byType[name] = object{"schema": types.of(reflect.TypeOf(sample))}
		}
		return byType
	}
	success := object{"description": "Success"}
	if route.Response != nil {
		success["content"] = content(route.Produces, route.Response)
	}
	errorTypes := slices.Concat(route.Produces, []string{s.ContentType})
	operation := object{"summary": route.Summary, "parameters": parameters(route), "responses": object{
		strconv.Itoa(route.successStatus()): success,
		"default":                           object{"description": "Error", "content": content(errorTypes, Error{})},
	}}
	if route.Body != nil {
		byType := content(route.Consumes, route.Body)
		addExamples(byType, route.Body)
		operation["requestBody"] = object{"content": byType}
	}
	return operation
}

// addExamples adds the examples of a body, if it has any, to each media type that they fit.
func addExamples(byType object, body any) {
	source, ok := body.(interface{ Examples() []Example })
	if !ok {
		return
	}
	for mediaType, content := range byType {
		examples := object{}
		for _, e := range source.Examples() {
			if e.MediaType == "" || e.MediaType == mediaType {
				examples[e.Name] = object{"value": json.RawMessage(e.JSON)}
			}
		}
		if len(examples) > 0 {
			content.(object)["examples"] = examples
		}
	}
}

func parameters(route *Route) []object {
	params := slices.Clone(route.Params)
	for segment := range strings.SplitSeq(route.Path, "/") {
		if name := strings.Trim(segment, "{}"); name != segment && !slices.ContainsFunc(params, func(p Param) bool { return p.Name == name }) {
			params = append(params, Param{Name: name, Type: "string"})
		}
	}
	list := []object{}
	for _, p := range params {
		parameter := object{"name": p.Name, "in": "query", "schema": object{"type": p.Type}}
		if strings.Contains(route.Path, "{"+p.Name+"}") {
			parameter["in"] = "path"
			parameter["required"] = true
		}
		if p.Header {
			parameter["in"] = "header"
		}
		if p.Required {
			parameter["required"] = true
		}
		if p.Description != "" {
			parameter["description"] = p.Description
		}
		list = append(list, parameter)
	}
	return list
}

// schemaSet collects the schemas of named struct types.
type schemaSet struct {
	components object
	names      map[reflect.Type]string
}

func (s schemaSet) of(t reflect.Type) object {
	kind := jsonType(t)
	switch {
	case kind == "":
		return object{"nullable": true}
	case t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct:
		return object{"allOf": []object{s.of(t.Elem())}, "nullable": true}
	case t.Kind() == reflect.Pointer:
		schema := s.of(t.Elem())
		schema["nullable"] = true
		return schema
	case t.Kind() == reflect.Struct:
		return s.ofStruct(t)
	case t.Kind() == reflect.Map:
		return object{"type": kind, "additionalProperties": s.of(t.Elem())}
	case kind == "array":
		return object{"type": kind, "items": s.of(t.Elem())}
	case t.Kind() == reflect.Slice:
		return object{"type": kind, "format": "byte", "nullable": true}
	case t.Kind() == reflect.Int32 || t.Kind() == reflect.Int64:
		return object{"type": kind, "format": t.Kind().String()}
	}
	return object{"type": kind}
}

func (s schemaSet) ofStruct(t reflect.Type) object {
	// Anonymous and generic types have no usable name, so they are written in place.
	if t.Name() == "" || strings.Contains(t.Name(), "[") {
		return s.fields(t)
	}
	name := s.names[t]
	if name == "" {
		name = strings.ToUpper(t.Name()[:1]) + t.Name()[1:]
		if s.components[name] != nil {
			name += strconv.Itoa(len(s.names))
		}
		s.names[t] = name
		s.components[name] = object{}
		s.components[name] = s.fields(t)
	}
	return object{"$ref": "#/components/schemas/" + name}
}

func (s schemaSet) fields(t reflect.Type) object {
	properties := object{}
	var required []string
	for _, field := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name == "" || name == "-" {
			continue
		}
		properties[name] = s.of(field.Type)
		switch field.Tag.Get("openapi") {
		case "required":
			required = append(required, name)
		// A release that published a field without a type has fixed its form in generated clients.
		case "any":
			properties[name] = s.of(reflect.TypeFor[json.RawMessage]())
		case "list":
			properties[name] = s.of(reflect.TypeFor[[]json.RawMessage]())
		}
	}
	schema := object{"type": "object", "properties": properties}
	if required != nil {
		schema["required"] = required
	}
	return schema
}
