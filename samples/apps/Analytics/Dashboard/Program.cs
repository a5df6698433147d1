// Accepts posts, and serves the processors' results as live charts.
WebApplicationBuilder builder = WebApplication.CreateBuilder(args).AddServiceDefaults();
builder.Services.AddSingleton<KafkaCluster>().AddSingleton<WindowTable>().AddHostedService<ResultReader>();
builder.Services.AddSingleton<SyntheticFeed>()
    .AddHostedService(static services => services.GetRequiredService<SyntheticFeed>());

WebApplication app = builder.Build().MapDefaultEndpoints().MapPage();
KafkaCluster kafka = app.Services.GetRequiredService<KafkaCluster>();
await kafka.CreateTopicsAsync(Contract.Topics);

app.MapPost("/api/posts", async (Post?[] posts) =>
{
    if (posts.Length > 1000) { return Results.BadRequest("Send at most 1,000 posts in one request."); }
    if (!posts.All(static post => post is { IsValid: true })) { return Results.BadRequest(Post.Rules); }

    await Task.WhenAll(posts.Select(post => kafka.SendAsync(Contract.Posts, post!.ToMessage())));
    return Results.Accepted();
});
app.MapGet("/api/windows", static (WindowTable table, int seconds = 120, int top = 10) =>
    seconds is >= 1 and <= 3600 && top is >= 1 and <= 100
        ? Results.Ok(table.Report(Post.Now - (seconds * 1000L), top))
        : Results.BadRequest("Choose seconds from 1 to 3600, and top from 1 to 100."));
app.MapGet("/api/group", () => kafka.DescribeGroupAsync(Contract.Group, Contract.Posts, Contract.Partitions));
app.MapGet("/api/rate", static (SyntheticFeed feed) => feed.Rate);
app.MapPut("/api/rate/{rate:int:range(0,1000)}", static (SyntheticFeed feed, int rate) => feed.Rate = rate);
await app.RunAsync();
