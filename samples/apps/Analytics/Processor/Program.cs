// Counts posts and hashtags in event-time windows. All running instances share the partitions.
WebApplicationBuilder builder = WebApplication.CreateBuilder(args).AddServiceDefaults();
builder.Logging.AddFilter("Streamiz", LogLevel.Warning);
builder.Services.AddSingleton<KafkaCluster>().AddHostedService<StreamService>();

WebApplication app = builder.Build().MapDefaultEndpoints();
await app.Services.GetRequiredService<KafkaCluster>().CreateTopicsAsync(Contract.Topics);
await app.RunAsync();
