// Starts a cluster and the web service, and prints the link to Aspire's dashboard: dotnet run --project AppHost
var builder = DistributedApplication.CreateBuilder(args);

// The data is deleted when the AppHost stops. WithDataDirectory keeps it.
var db = builder.AddQuorate("db").WithMembers(3).WithExecutable((string)AppContext.GetData("QuorateServer")!);

// AddKafka, AddS3, AddDynamoDb, AddAmqp and AddSqs provide the connection strings of the other protocols.
var redis = db.AddRedis("redis");

builder.AddProject<Projects.Web>("web")
    .WithReference(db, connectionName: "quorate")
    .WithReference(redis)
    .WithHttpHealthCheck("/health")
    .WaitFor(db);

builder.Build().Run();
