package quickstart

import "fmt"

func orders() object {
	return record("ksql.orders",
		field("ordertime", between("long", start2024, start2025)),
		field("orderid", counting("int", 0, 1)),
		field("itemid", matching("Item_<1-999>")),
		field("orderunits", between("double", 0.1, 10)),
		field("address", record("address",
			field("city", matching("City_<1-99>")),
			field("state", matching("State_<1-50>")),
			field("zipcode", between("long", 10_000, 100_000)))))
}

func inventory() object {
	return record("ksql.inventory",
		field("id", counting("long", 0, 1)),
		field("quantity", between("long", 0, 500)),
		field("productid", counting("long", 0, 1)))
}

func product() object {
	return record("ksql.product",
		field("id", counting("long", 0, 1)),
		field("name", matching("(Oak|Steel|Linen|Glass) (lamp|shelf|stool|tray)")),
		field("description", matching("(Small|Medium|Large), for the (kitchen|office|garden)")),
		field("price", typed("double").rows(40, func(i int) any { return 4.5 + 2.5*float64(i) })))
}

func purchases() object {
	return record("datagen.example.purchase",
		field("id", counting("long", 0, 1)),
		field("item_type", oneOf("backpack", "candle", "kettle", "notebook", "pillow", "teapot", "towel", "umbrella")),
		field("quantity", between("long", 1, 10)),
		field("price_per_unit", between("bytes", 5, 80).with("logicalType", "decimal").with("precision", 4).with("scale", 2)))
}

const cardCount = 24

func creditCards() object {
	return record("datagen.example.users",
		field("card_id", "int"), field("card_number", "long"), field("cvv", "int"), field("expiration_date", "string")).
		rows(cardCount, func(i int) any {
			return object{"card_id": i + 1, "card_number": 9_999_000_000_000_000 + int64(scatter(i, 0, 1e9)), "cvv": scatter(i, 100, 1000),
				"expiration_date": fmt.Sprintf("%02d/%d", 1+i%12, 30+i%5)}
		})
}

func stores() object {
	return record("datagen.example.stores", field("store_id", "int"), field("city", "string"), field("state", "string")).
		rows(cities, func(i int) any { return object{"store_id": i + 1, "city": city(i), "state": stateCode(i)} })
}

func transactions() object {
	return record("datagen.example.transactions",
		field("transaction_id", counting("long", 1, 1)),
		field("card_id", between("long", 1, cardCount+1)),
		field("user_id", userID()),
		field("purchase_id", counting("long", 0, 1)),
		field("store_id", between("int", 1, cities+1)))
}

func pizzaStoreID() object { return between("int", 1, 11) }

func pizzaOrders() object {
	line := record("order_line",
		field("product_id", "int"), field("category", "string"), field("quantity", "int"), field("unit_price", "double"), field("net_price", "double")).
		rows(120, func(i int) any {
			id := i / 4
			quantity := 1 + i%4
			cents := scatter(id, 250, 1900)
			return object{"product_id": id + 1, "category": cycle(id, "pizza", "pasta", "salad", "drink", "dessert"), "quantity": quantity,
				"unit_price": float64(cents) / 100, "net_price": float64(cents*quantity) / 100}
		})
	return record("pizza_orders.pizza_orders",
		field("store_id", pizzaStoreID()),
		field("store_order_id", counting("int", 1000, 1)),
		field("coupon_code", between("int", 1000, 2000)),
		field("date", day()),
		field("status", oneOf("accepted")),
		field("order_lines", typed("array").with("items", line).annotated("length", object{"min": 1, "max": 5})))
}

func pizzaCompleted() object {
	return record("pizza_orders.pizza_orders_completed",
		field("store_id", pizzaStoreID()),
		field("store_order_id", counting("int", 1000, 2)),
		field("date", day()),
		field("status", oneOf("completed")),
		field("rack_time_secs", between("int", 60, 300)),
		field("order_delivery_time_secs", between("int", 900, 2400)))
}

func pizzaCancelled() object {
	return record("pizza_orders.pizza_orders_cancelled",
		field("store_id", pizzaStoreID()),
		field("store_order_id", counting("int", 1001, 2)),
		field("date", day()),
		field("status", oneOf("cancelled")))
}

const (
	shoeCount         = 200
	shoeCustomerCount = 150
)

func shoeID(i int) string         { return uuid(1, i) }
func shoeCustomerID(i int) string { return uuid(2, i) }

func shoes() object {
	return record("shoes.shoe_product",
		field("id", "string"), field("brand", "string"), field("name", "string"), field("sale_price", "int"), field("rating", "double")).
		rows(shoeCount, func(i int) any {
			return object{"id": shoeID(i), "brand": lastName(i) + " Footwear",
				"name":       fmt.Sprint(cycle(i, "Harbor", "Meadow", "Summit", "Canyon", "Tundra"), cycle(i, " Walker ", " Sprint ", " Boot "), 100+i),
				"sale_price": 100*scatter(i, 39, 180) + 99, "rating": float64(scatter(i, 20, 51)) / 10}
		})
}

func shoeCustomers() object {
	var fields []object
	for _, name := range []string{"id", "first_name", "last_name", "email", "phone", "street_address", "state", "zip_code", "country", "country_code"} {
		fields = append(fields, field(name, "string"))
	}
	return record("shoes.shoe_customers", fields...).rows(shoeCustomerCount, func(i int) any {
		return object{"id": shoeCustomerID(i), "first_name": firstName(i), "last_name": lastName(i), "email": email(i), "phone": phone(i),
			"street_address": fmt.Sprint(scatter(i, 1, 900), cycle(i, " Alder Lane", " Mill Road", " Orchard Way", " Quarry Street")),
			"state":          stateName(i), "zip_code": zipCode(i), "country": "United States", "country_code": "US"}
	})
}

func shoeOrders() object {
	return record("shoes.shoe_orders",
		field("order_id", counting("int", 1000, 1)),
		field("product_id", oneOfFirst(shoeCount, shoeID)),
		field("customer_id", oneOfFirst(shoeCustomerCount, shoeCustomerID)),
		field("ts", clock(100_000)))
}

func shoeClickstream() object {
	return record("shoes.shoe_clickstream",
		field("product_id", oneOfFirst(shoeCount, shoeID)),
		field("user_id", oneOfFirst(shoeCustomerCount, shoeCustomerID)),
		field("view_time", between("int", 5, 180)),
		field("page_url", matching(`https://shop\.example\.com/product/[a-z]{6}`)),
		field("ip", oneOfFirst(100, ipAddress)),
		field("ts", clock(10_000)))
}
