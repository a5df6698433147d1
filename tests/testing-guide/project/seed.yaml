redis:
  keys: { stock: 7 }
