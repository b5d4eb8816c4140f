"""Counts words with Spark: spark_words.py BOOTSTRAP JARS CHECKPOINTS. JARS are separated by commas."""
import os
import sys

from pyspark.sql import SparkSession
from pyspark.sql.functions import explode, split

bootstrap, jars, checkpoints = sys.argv[1:]
os.environ["SPARK_LOCAL_IP"] = "127.0.0.1"  # Spark's components need only loopback
spark = (SparkSession.builder.master("local[2]").config("spark.jars", jars).config("spark.ui.enabled", False)
         .config("spark.driver.memory", "700m").config("spark.sql.shuffle.partitions", 2).getOrCreate())
lines = (spark.readStream.format("kafka").option("kafka.bootstrap.servers", bootstrap).option("subscribe", "lines")
         .option("startingOffsets", "earliest").load())
words = lines.select(explode(split(lines.value.cast("string"), " ")).alias("key"))
counts = words.groupBy("key").count().selectExpr("key", "CAST(count AS string) AS value")
(counts.writeStream.outputMode("update").format("kafka").option("kafka.bootstrap.servers", bootstrap)
 .option("topic", "counts").option("checkpointLocation", checkpoints).start().awaitTermination())
