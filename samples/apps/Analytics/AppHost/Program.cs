// dotnet run --project samples/apps/Analytics/AppHost
IDistributedApplicationBuilder builder = SampleHost.CreateBuilder(args);
IResourceBuilder<QuorateResource> cluster = builder.AddQuorate("quorate").WithMembers(3);
builder.AddService<Projects.Analytics_Processor>("processor", cluster, instances: 2);
builder.AddFrontend<Projects.Analytics_Dashboard>("dashboard", cluster);
await builder.RunSampleAsync(keyspace: "kafka");
