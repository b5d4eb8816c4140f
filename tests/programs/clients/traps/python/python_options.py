"""The constructor arguments that kafka-python and aiokafka share."""


def options(s):
    login = {"security_protocol": "SASL_PLAINTEXT", "sasl_mechanism": "SCRAM-SHA-256", "sasl_plain_username": s["user"],
             "sasl_plain_password": s["password"]} if "user" in s else {}
    optional = {"client_id": s.get("client_id"), "request_timeout_ms": s.get("timeout_ms")}
    return {"bootstrap_servers": s["bootstrap"], **login, **{name: value for name, value in optional.items() if value}}
