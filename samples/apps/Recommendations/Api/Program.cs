// Accepts likes, and serves recommendations from the model in Redis.
using System.Text.RegularExpressions;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args).AddServiceDefaults();
builder.Services.AddSingleton<KafkaCluster>().AddSingleton<Recommender>().AddSingleton<Evaluation>();

WebApplication app = builder.Build().MapDefaultEndpoints().MapPage();
KafkaCluster kafka = app.Services.GetRequiredService<KafkaCluster>();
await kafka.CreateTopicsAsync(Contract.Topic);

// Likes are idempotent, so loading the data set again after a restart does not change the model.
SyntheticUser[] dataSet = SyntheticUser.Generate(app.Configuration.GetValue("SyntheticUsers", 500));
await Task.WhenAll(dataSet.SelectMany(user => user.Training.Select(item => LikeAsync(user.Name, item))));

app.MapGet("/api/items", static () => Catalog.Items);
app.MapPut("/api/users/{user}/likes/{item}", async (string user, string item) =>
{
    if (!UserName().IsMatch(user) || user.StartsWith(SyntheticUser.Prefix, StringComparison.Ordinal))
    {
        return Results.BadRequest(
            $"A user name has 1 to 50 letters, digits or hyphens, and does not start with {SyntheticUser.Prefix}.");
    }

    if (!Catalog.Contains(item)) { return Results.NotFound("The catalog has no such item. See /api/items."); }

    await LikeAsync(user, item);
    return Results.Accepted();
});
app.MapGet("/api/users/{user}/recommendations", static (string user, Recommender model) => model.ForAsync(user));
app.MapGet("/api/group", () => kafka.DescribeGroupAsync(Contract.Group, Contract.Interactions, Contract.Partitions));
app.MapPost("/api/evaluation", (Evaluation evaluation, CancellationToken stop) =>
    evaluation.RunAsync(dataSet, new Uri(app.Urls.First()), stop));
await app.RunAsync();

Task LikeAsync(string user, string item) => kafka.SendAsync(Contract.Interactions, new() { Key = user, Value = item });

internal sealed partial class Program
{
    [GeneratedRegex(@"\A[A-Za-z0-9-]{1,50}\z")]
    private static partial Regex UserName();
}
