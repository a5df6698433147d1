// Updates the model in Redis from the stream of interactions. All running instances share the partitions.
WebApplicationBuilder builder = WebApplication.CreateBuilder(args).AddServiceDefaults();
builder.Services.AddSingleton<KafkaCluster>().AddHostedService<ModelUpdater>();

WebApplication app = builder.Build().MapDefaultEndpoints();
await app.Services.GetRequiredService<KafkaCluster>().CreateTopicsAsync(Contract.Topic);
await app.RunAsync();
