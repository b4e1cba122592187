package org.apache.kafka.common.utils;

/** The name under which connectors built for Kafka 4.3 look up their version. */
public class AppInfoParser extends org.apache.kafka.common.utils.internals.AppInfoParser {}
