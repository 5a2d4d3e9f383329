package quickstart

import "encoding/json"

// Quickstart is one built-in schema.
type Quickstart struct {
	// KeyField is the default of schema.keyfield.
	KeyField string

	name string
	// file is the resource of the Java connector, which schema.filename may name.
	file  string
	build func() object
}

func all() []Quickstart {
	return []Quickstart{
		{name: "campaign_finance", file: "campaign_finance.avro", KeyField: "candidate_id", build: campaignFinance},
		{name: "clickstream", file: "clickstream_schema.avro", KeyField: "ip", build: clickstream},
		{name: "clickstream_codes", file: "clickstream_codes_schema.avro", KeyField: "code", build: clickstreamCodes},
		{name: "clickstream_users", file: "clickstream_users_schema.avro", KeyField: "user_id", build: clickstreamUsers},
		{name: "credit_cards", file: "credit_cards.avro", KeyField: "card_id", build: creditCards},
		{name: "device_information", file: "device_information.avro", KeyField: "device_ip", build: deviceInformation},
		{name: "fleet_mgmt_description", file: "fleet_mgmt_description.avro", KeyField: "vehicle_id", build: fleetDescription},
		{name: "fleet_mgmt_location", file: "fleet_mgmt_location.avro", KeyField: "vehicle_id", build: fleetLocation},
		{name: "fleet_mgmt_sensors", file: "fleet_mgmt_sensors.avro", KeyField: "vehicle_id", build: fleetSensors},
		{name: "gaming_games", file: "gaming_games.avro", KeyField: "id", build: games},
		{name: "gaming_player_activity", file: "gaming_player_activity.avro", KeyField: "player_id", build: playerActivity},
		{name: "gaming_players", file: "gaming_players.avro", KeyField: "player_id", build: players},
		{name: "insurance_customer_activity", file: "insurance_customer_activity.avro", KeyField: "activity_id", build: insuranceActivity},
		{name: "insurance_customers", file: "insurance_customers.avro", KeyField: "customer_id", build: insuranceCustomers},
		{name: "insurance_offers", file: "insurance_offers.avro", KeyField: "offer_id", build: insuranceOffers},
		{name: "inventory", file: "inventory.avro", KeyField: "id", build: inventory},
		{name: "orders", file: "orders_schema.avro", KeyField: "orderid", build: orders},
		{name: "pageviews", file: "pageviews_schema.avro", KeyField: "viewtime", build: pageviews},
		{name: "payroll_bonus", file: "payroll_bonus.avro", KeyField: "employee_id", build: payrollBonus},
		{name: "payroll_employee", file: "payroll_employee.avro", KeyField: "employee_id", build: payrollEmployee},
		{name: "payroll_employee_location", file: "payroll_employee_location.avro", KeyField: "employee_id", build: payrollLocation},
		{name: "pizza_orders", file: "pizza_orders.avro", KeyField: "store_id", build: pizzaOrders},
		{name: "pizza_orders_cancelled", file: "pizza_orders_cancelled.avro", KeyField: "store_id", build: pizzaCancelled},
		{name: "pizza_orders_completed", file: "pizza_orders_completed.avro", KeyField: "store_id", build: pizzaCompleted},
		{name: "product", file: "product.avro", KeyField: "id", build: product},
		{name: "purchases", file: "purchase.avro", KeyField: "id", build: purchases},
		{name: "ratings", file: "ratings_schema.avro", KeyField: "rating_id", build: ratings},
		{name: "shoe_clickstream", file: "shoe_clickstream.avro", KeyField: "product_id", build: shoeClickstream},
		{name: "shoe_customers", file: "shoe_customers.avro", KeyField: "id", build: shoeCustomers},
		{name: "shoe_orders", file: "shoe_orders.avro", KeyField: "order_id", build: shoeOrders},
		{name: "shoes", file: "shoes.avro", KeyField: "id", build: shoes},
		{name: "siem_logs", file: "siem_logs.avro", KeyField: "hostname", build: siemLogs},
		{name: "stock_trades", file: "stock_trades_schema.avro", KeyField: "symbol", build: stockTrades},
		{name: "stores", file: "stores.avro", KeyField: "store_id", build: stores},
		{name: "syslog_logs", file: "syslog_logs.avro", KeyField: "host", build: syslogLogs},
		{name: "transactions", file: "transactions.avro", KeyField: "transaction_id", build: transactions},
		{name: "users", file: "users_schema.avro", KeyField: "userid", build: users},
		{name: "users_", file: "users_array_map_schema.avro", KeyField: "userid", build: usersWithContacts},
	}
}

// Names returns the names of all quickstarts, sorted.
func Names() (names []string) {
	for _, q := range all() {
		names = append(names, q.name)
	}
	return names
}

// Named returns the quickstart of that name.
func Named(name string) (Quickstart, bool) {
	return find(func(q Quickstart) bool { return q.name == name })
}

// InFile returns the quickstart that the Java connector keeps in a resource of that name.
func InFile(file string) (Quickstart, bool) {
	return find(func(q Quickstart) bool { return q.file == file })
}

func find(matches func(Quickstart) bool) (Quickstart, bool) {
	for _, q := range all() {
		if matches(q) {
			return q, true
		}
	}
	return Quickstart{}, false
}

// Schema returns the annotated Avro schema. It is the same in each call.
func (q Quickstart) Schema() string {
	text, err := json.Marshal(q.build())
	if err != nil {
		panic("BUG: quickstart " + q.name + ": " + err.Error())
	}
	return string(text)
}
