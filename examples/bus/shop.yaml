# A changed row becomes a signed webhook call. docs/broker/event-bus.md has the steps.
#
#     penstock bus apply -f examples/bus/shop.yaml
name: shop
sources: [db.shop.orders]
rules:
  - name: large-orders
    pattern:
      data:
        op: [c, u]
        after:
          total: [{numeric: [">=", 100]}]
    targets:
      billing:
        webhook:
          url: http://127.0.0.1:${ENV:WEBHOOK_PORT}/orders
          secrets: ["${ENV:WEBHOOK_SECRET}"]
        transform:
          template: '{"order": <$.data.after.id>, "text": "<$.data.after.customer> has ordered for <$.data.after.total>"}'
