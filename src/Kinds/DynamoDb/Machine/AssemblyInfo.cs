using System.Runtime.CompilerServices;

// The door carries the messages between sites, which nothing else may depend on.
[assembly: InternalsVisibleTo("Quorate.DynamoDb.Door")]
