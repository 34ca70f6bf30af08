# The values come from Grafana's environment. Use $NAME: with ${NAME}, Grafana would also
# expand a $ within the value, such as in a password.
apiVersion: 1
datasources:
- name: Rollcall SQL
  uid: rollcall-sql
  type: mysql
  access: proxy
  url: $ROLLCALL_SQL_URL
  user: $ROLLCALL_SQL_USER
  jsonData:
    database: $ROLLCALL_SQL_DATABASE
    timezone: "+00:00" # of the session: rows have times in UTC
  secureJsonData:
    password: $ROLLCALL_SQL_PASSWORD
