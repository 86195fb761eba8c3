image: amazon/dynamodb-local:2.6.1
source: Compose files that use it; its Dockerfile is not public
read: 2026-12-28
user: dynamodblocal
account: dynamodblocal
workdir: /home/dynamodblocal
files: {/home/dynamodblocal/DynamoDBLocal.jar: /opt/main.jar, /home/dynamodblocal/DynamoDBLocal_lib: /opt/lib}
entrypoint: [java]
prepare: >-
  mv /opt/dynamodb/lib /opt/lib && cd /opt && mkdir META-INF && apt-get update && apt-get install -y zip &&
  { echo 'Main-Class: com.amazonaws.services.dynamodbv2.local.main.ServerRunner'; echo 'Class-Path: .'; printf '  %s\n' lib/*.jar; }
  >META-INF/MANIFEST.MF && zip -r main.jar META-INF
runs: [dynamodb/local]
