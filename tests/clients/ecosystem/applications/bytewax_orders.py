"""Writes orders with Bytewax: bytewax_orders.py BOOTSTRAP ORDER..."""
import sys

import bytewax.operators as op
from bytewax.connectors.kafka import KafkaSink, KafkaSinkMessage
from bytewax.dataflow import Dataflow
from bytewax.run import cli_main
from bytewax.testing import TestingSource

bootstrap, *orders = sys.argv[1:]
flow = Dataflow("orders")
messages = op.input("input", flow, TestingSource([KafkaSinkMessage(None, order.encode()) for order in orders]))
op.output("output", messages, KafkaSink([bootstrap], "orders"))
cli_main(flow)
