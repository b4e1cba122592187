//! The built-in schemas. Their names, fields and types are those that tutorials query, and the ids
//! of related schemas overlap, so that joins find matches.

use serde_json::{Value as Json, json};

use crate::rule::PROPERTIES;

#[derive(Clone, Copy)]
pub(crate) struct Quickstart {
    pub(crate) name: &'static str,
    pub(crate) key_field: &'static str,
    build: fn() -> Json,
}

impl Quickstart {
    pub(crate) fn schema(&self) -> String {
        (self.build)().to_string()
    }
}

pub(crate) const QUICKSTARTS: [Quickstart; 20] = [
    Quickstart { name: "clickstream", key_field: "ip", build: clickstream },
    Quickstart { name: "clickstream_codes", key_field: "code", build: clickstream_codes },
    Quickstart { name: "clickstream_users", key_field: "user_id", build: clickstream_users },
    Quickstart { name: "credit_cards", key_field: "card_id", build: credit_cards },
    Quickstart { name: "inventory", key_field: "id", build: inventory },
    Quickstart { name: "orders", key_field: "orderid", build: orders },
    Quickstart { name: "pageviews", key_field: "viewtime", build: pageviews },
    Quickstart { name: "pizza_orders", key_field: "store_id", build: pizza_orders },
    Quickstart { name: "product", key_field: "id", build: product },
    Quickstart { name: "purchases", key_field: "id", build: purchases },
    Quickstart { name: "ratings", key_field: "rating_id", build: ratings },
    Quickstart { name: "shoe_clickstream", key_field: "product_id", build: shoe_clickstream },
    Quickstart { name: "shoe_customers", key_field: "id", build: shoe_customers },
    Quickstart { name: "shoe_orders", key_field: "order_id", build: shoe_orders },
    Quickstart { name: "shoes", key_field: "id", build: shoes },
    Quickstart { name: "stock_trades", key_field: "symbol", build: stock_trades },
    Quickstart { name: "stores", key_field: "store_id", build: stores },
    Quickstart { name: "transactions", key_field: "transaction_id", build: transactions },
    Quickstart { name: "users", key_field: "userid", build: users },
    Quickstart { name: "users_", key_field: "userid", build: users_with_contacts },
];

/// The start of 2025.
const START_MS: i64 = 1_735_689_600_000;
const YEAR_MS: i64 = 365 * 86_400_000;
const USER: &str = "User_[1-9]";
const SHOE: &str = "shoe-[12][0-9]{2}";
const CUSTOMER: &str = "customer-[12][0-9]{2}";
const IP: &str = "203[.]0[.]113[.][1-4][0-9]";
const FIRST_NAME: &str = "Alena|Bruno|Chen|Dara|Emeka|Freya";
const LAST_NAME: &str = "Novak|Okafor|Silva|Tanaka|Weber";

fn clickstream() -> Json {
    record(
        "clickstream.events",
        &[
            ("ip", text(IP)),
            ("userid", range("int", 1, 40)),
            ("remote_user", text("-")),
            ("time", sequence("string", 1, 10)),
            ("_time", sequence("long", 1, 10)),
            ("request", text("GET /(index|search|cart|help)[.]html HTTP/1[.]1")),
            ("status", text("200|302|404|405|406|407")),
            ("bytes", text("[1-9][0-9]{2,3}")),
            ("referrer", text("-")),
            ("agent", text("(Firefox|Chrome|Safari)/1[0-9]{2}")),
        ],
    )
}

fn clickstream_codes() -> Json {
    let codes = [
        (200, "OK"),
        (302, "Found"),
        (404, "Not Found"),
        (405, "Method Not Allowed"),
        (406, "Not Acceptable"),
        (407, "Proxy Authentication Required"),
    ];
    let rows = codes.map(|(code, text)| json!({"code": code, "definition": text}));
    with_rows(
        record("clickstream.codes", &[("code", json!("int")), ("definition", json!("string"))]),
        rows,
    )
}

fn clickstream_users() -> Json {
    record(
        "clickstream.users",
        &[
            ("user_id", sequence("int", 1, 1)),
            ("username", text("(otter|heron|pike|beaver)_[0-9]{2}")),
            ("registered_at", past_time()),
            ("first_name", text(FIRST_NAME)),
            ("last_name", text(LAST_NAME)),
            ("city", text("Prague|Lisbon|Osaka|Nairobi|Denver")),
            ("level", text("Silver|Gold|Platinum")),
        ],
    )
}

fn credit_cards() -> Json {
    record(
        "datagen.example.users",
        &[
            ("card_id", cycle("int", "", 1, 25)),
            ("card_number", range("long", 9_999_000_000_000_000, 9_999_999_999_999_999)),
            ("cvv", range("int", 100, 1_000)),
            ("expiration_date", text("0[1-9]/3[0-5]")),
        ],
    )
}

fn inventory() -> Json {
    record(
        "ksql.inventory",
        &[
            ("id", sequence("long", 0, 1)),
            ("quantity", sequence("long", 0, 1)),
            ("productid", sequence("long", 0, 1)),
        ],
    )
}

fn orders() -> Json {
    let address = record(
        "address",
        &[
            ("city", text("City_[1-9][0-9]?")),
            ("state", text("State_[1-9][0-9]?")),
            ("zipcode", range("long", 10_000, 100_000)),
        ],
    );
    record(
        "ksql.orders",
        &[
            ("ordertime", past_time()),
            ("orderid", sequence("int", 0, 1)),
            ("itemid", text("Item_[1-9][0-9]?[0-9]?")),
            ("orderunits", range("double", 1, 10)),
            ("address", address),
        ],
    )
}

fn pageviews() -> Json {
    record(
        "ksql.pageviews",
        &[
            ("viewtime", sequence("long", 1, 10)),
            ("userid", text(USER)),
            ("pageid", text("Page_[1-9][0-9]")),
        ],
    )
}

fn pizza_orders() -> Json {
    let line = record(
        "order_line",
        &[
            ("product_id", json!("int")),
            ("category", json!("string")),
            ("quantity", json!("int")),
            ("unit_price", json!("double")),
            ("net_price", json!("double")),
        ],
    );
    let categories = ["pizza", "calzone", "salad", "dessert"].into_iter().cycle();
    let rows = (1..=60).zip(categories).map(|(id, category)| {
        let quantity = 1 + id % 5;
        let price = 3.0 + f64::from(id) / 4.0;
        json!({
            "product_id": id, "category": category, "quantity": quantity,
            "unit_price": price, "net_price": price * f64::from(quantity),
        })
    });
    record(
        "pizza_orders.pizza_orders",
        &[
            ("store_id", range("int", 1, 10)),
            ("store_order_id", sequence("int", 1_000, 1)),
            ("coupon_code", range("int", 1_000, 2_000)),
            ("date", logical("date", range("int", 20_089, 20_454))),
            ("status", text("accepted")),
            ("order_lines", array(with_rows(line, rows), 1, 5)),
        ],
    )
}

fn product() -> Json {
    record(
        "ksql.product",
        &[
            ("id", sequence("long", 0, 1)),
            ("name", sequence("string", 0, 1)),
            ("description", sequence("string", 0, 1)),
            ("price", sequence("double", 0, 1)),
        ],
    )
}

fn purchases() -> Json {
    let mut price = logical("decimal", range("bytes", 5, 80));
    price["precision"] = 4.into();
    price["scale"] = 2.into();
    record(
        "datagen.example.purchase",
        &[
            ("id", sequence("long", 0, 1)),
            ("item_type", text("paddle|helmet|rope|tent|map")),
            ("quantity", range("long", 1, 10)),
            ("price_per_unit", price),
        ],
    )
}

fn ratings() -> Json {
    record(
        "ksql.ratings",
        &[
            ("rating_id", sequence("long", 1, 1)),
            ("user_id", range("int", 1, 20)),
            ("stars", range("int", 1, 6)),
            ("route_id", range("int", 1, 10_000)),
            ("rating_time", sequence("long", 1, 10)),
            ("channel", text("web|android|iOS|iOS-test")),
            ("message", text("The (crew|seat|meal|boarding) was (great|fine|disappointing)")),
        ],
    )
}

fn shoe_clickstream() -> Json {
    record(
        "shoes.shoe_clickstream",
        &[
            ("product_id", text(SHOE)),
            ("user_id", text(CUSTOMER)),
            ("view_time", range("int", 5, 120)),
            ("page_url", text("https://shop[.]example/[a-z]{6}")),
            ("ip", text(IP)),
            ("ts", logical("timestamp-millis", sequence("long", START_MS, 10_000))),
        ],
    )
}

fn shoe_customers() -> Json {
    record(
        "shoes.shoe_customers",
        &[
            ("id", cycle("string", "customer-", 100, 300)),
            ("first_name", text(FIRST_NAME)),
            ("last_name", text(LAST_NAME)),
            ("email", text("[a-z]{6}@example[.]com")),
            ("phone", text("[2-9]0[1-9]-555-01[0-9]{2}")),
            ("street_address", text("[1-9][0-9] (River|Mill|Bridge) Street")),
            ("state", text("Texas|California|Ohio|Maine")),
            ("zip_code", text("[1-9][0-9]{4}")),
            ("country", text("United States")),
            ("country_code", text("US")),
        ],
    )
}

fn shoe_orders() -> Json {
    record(
        "shoes.shoe_orders",
        &[
            ("order_id", sequence("int", 1_000, 1)),
            ("product_id", text(SHOE)),
            ("customer_id", text(CUSTOMER)),
            ("ts", logical("timestamp-millis", sequence("long", START_MS, 60_000))),
        ],
    )
}

fn shoes() -> Json {
    record(
        "shoes.shoe_product",
        &[
            ("id", cycle("string", "shoe-", 100, 300)),
            ("brand", text("Otava|Berounka|Sazava")),
            ("name", text("(Trail|Court|City) [1-9]00")),
            ("sale_price", range("int", 3_000, 20_000)),
            ("rating", range("double", 0, 5)),
        ],
    )
}

fn stock_trades() -> Json {
    record(
        "ksql.StockTrade",
        &[
            ("side", text("BUY|SELL")),
            ("quantity", range("int", 1, 5_000)),
            ("symbol", text("Z[JVWX]ZZT|ZTEST|ZBZX|ZVV")),
            ("price", range("int", 1, 1_000)),
            ("account", text("ABC123|DEF456|XYZ789")),
            ("userid", text(USER)),
        ],
    )
}

fn stores() -> Json {
    let cities = [
        ("Austin", "TX"),
        ("Boise", "ID"),
        ("Dayton", "OH"),
        ("Eugene", "OR"),
        ("Fresno", "CA"),
        ("Reno", "NV"),
        ("Tampa", "FL"),
    ];
    let rows = (1..)
        .zip(cities)
        .map(|(id, (city, state))| json!({"store_id": id, "city": city, "state": state}));
    let fields =
        [("store_id", json!("int")), ("city", json!("string")), ("state", json!("string"))];
    with_rows(record("datagen.example.stores", &fields), rows)
}

fn transactions() -> Json {
    record(
        "datagen.example.transactions",
        &[
            ("transaction_id", sequence("long", 1, 1)),
            ("card_id", range("long", 1, 25)),
            ("user_id", text(USER)),
            ("purchase_id", sequence("long", 0, 1)),
            ("store_id", range("int", 1, 8)),
        ],
    )
}

fn users() -> Json {
    record(
        "ksql.users",
        &[
            ("registertime", past_time()),
            ("userid", text(USER)),
            ("regionid", text("Region_[1-9]")),
            ("gender", text("FEMALE|MALE|OTHER")),
        ],
    )
}

fn users_with_contacts() -> Json {
    let contacts = [
        json!({"phone": "2085550101", "city": "Boise", "state": "ID", "zipcode": "83702"}),
        json!({"phone": "5595550102", "city": "Fresno", "state": "CA", "zipcode": "93721"}),
    ];
    record(
        "ksql.users",
        &[
            ("registertime", past_time()),
            ("userid", text(USER)),
            ("regionid", text("Region_[1-9]")),
            ("gender", text("FEMALE|MALE|OTHER")),
            ("interests", array(text("Game|News|Sport|Travel"), 2, 3)),
            ("contactinfo", with_rows(json!({"type": "map", "values": "string"}), contacts)),
        ],
    )
}

fn record(name: &str, fields: &[(&str, Json)]) -> Json {
    let fields = fields.iter().map(|(name, type_)| json!({"name": name, "type": type_}));
    json!({"type": "record", "name": name, "fields": Json::from_iter(fields)})
}

fn text(regex: &str) -> Json {
    json!({"type": "string", PROPERTIES: {"regex": regex}})
}

fn range(type_: &str, min: i64, max: i64) -> Json {
    json!({"type": type_, PROPERTIES: {"range": {"min": min, "max": max}}})
}

fn past_time() -> Json {
    range("long", START_MS - YEAR_MS, START_MS)
}

fn sequence(type_: &str, start: i64, step: i64) -> Json {
    json!({"type": type_, PROPERTIES: {"iteration": {"start": start, "step": step}}})
}

fn cycle(type_: &str, prefix: &str, start: i64, restart: i64) -> Json {
    let mut properties = json!({"iteration": {"start": start, "restart": restart}});
    if !prefix.is_empty() {
        properties["prefix"] = prefix.into();
    }
    json!({"type": type_, PROPERTIES: properties})
}

fn array(items: Json, min: usize, max: usize) -> Json {
    json!({"type": "array", "items": items, PROPERTIES: {"length": {"min": min, "max": max}}})
}

fn logical(name: &str, mut type_: Json) -> Json {
    type_["logicalType"] = name.into();
    type_
}

fn with_rows(mut type_: Json, rows: impl IntoIterator<Item = Json>) -> Json {
    type_[PROPERTIES] = json!({"options": Json::from_iter(rows)});
    type_
}
