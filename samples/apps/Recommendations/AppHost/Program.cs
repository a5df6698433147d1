// dotnet run --project samples/apps/Recommendations/AppHost
IDistributedApplicationBuilder builder = SampleHost.CreateBuilder(args);
IResourceBuilder<QuorateResource> cluster = builder.AddQuorate("quorate").WithMembers(3);
builder.AddService<Projects.Recommendations_Trainer>("trainer", cluster, instances: 2);
builder.AddFrontend<Projects.Recommendations_Api>("api", cluster);
await builder.RunSampleAsync(keyspace: "redis");
