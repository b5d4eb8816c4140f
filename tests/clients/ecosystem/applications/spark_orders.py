"""Prints orders with Spark: spark_orders.py JARS BOOTSTRAP [ISOLATION_LEVEL]. JARS are separated by commas."""
import os
import sys

from pyspark.sql import SparkSession

jars, bootstrap, *isolation = sys.argv[1:]
os.environ["SPARK_LOCAL_IP"] = "127.0.0.1"  # Spark's components need only loopback
spark = (SparkSession.builder.master("local[1]").config("spark.jars", jars).config("spark.ui.enabled", False)
         .config("spark.driver.memory", "700m").getOrCreate())
options = {"kafka.bootstrap.servers": bootstrap, "subscribe": "orders", "startingOffsets": "earliest",
           **({"kafka.isolation.level": isolation[0]} if isolation else {})}
orders = spark.readStream.format("kafka").options(**options).load().selectExpr("CAST(value AS string)")
orders.writeStream.format("console").option("checkpointLocation", "checkpoints").start().awaitTermination()
