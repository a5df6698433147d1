using Amazon.DynamoDBv2;
using Shop.Common;

namespace Shop.Users;

/// <summary>Owns the customers' profiles, carts and notifications.</summary>
internal sealed class UsersService : IService
{
    private static readonly User[] Samples =
    [
        new("ada", "Ada", "Portugal"),
        new("grace", "Grace", "Canada"),
        new("nemo", "Nemo", "Atlantis"),
        new("zoe", "Zoë", "Curaçao"),
    ];

    public void Configure(WebApplicationBuilder builder)
    {
        builder.AddDynamoDb();
        builder.AddRedis();
        builder.Services.AddSingleton<UserTable>().AddSingleton<Carts>().AddSingleton<Notifications>();
        builder.Services.AddHostedService(static services => services.GetRequiredService<Notifications>());
    }

    public async Task InitializeAsync(IServiceProvider services)
    {
        UserTable users = services.GetRequiredService<UserTable>();
        await users.CreateAsync();
        await Task.WhenAll(Samples.Select(users.TryAddAsync));
    }

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/api/users", (UserTable users) => users.ScanAsync());

        RouteGroupBuilder one = routes.MapGroup("/api/users/{user:id}");
        one.MapGet("", async (string user, UserTable users) =>
            await users.FindAsync(user) is { } found ? Results.Ok(found) : Problems.NotFound("The user is unknown."));
        one.MapPut("", SaveAsync);
        one.MapGet("/cart", (string user, Carts carts) => carts.GetAsync(user));
        one.MapPut("/cart/{product:id}", SetQuantityAsync);
        one.MapDelete("/cart", (string user, Carts carts) => carts.ClearAsync(user));
        one.MapGet("/notifications", (string user, Notifications notifications) => notifications.GetAsync(user));
    }

    private static async Task<IResult> SaveAsync(string user, Profile profile, UserTable users)
    {
        if (profile is not { Name.Length: >= 1 and <= 100, Country.Length: >= 1 and <= 100 })
        {
            return Problems.Invalid("The name and the country must have 1 to 100 characters.");
        }

        await users.PutAsync(new User(user, profile.Name, profile.Country));
        return Results.NoContent();
    }

    // The client sends the new quantity and not an increment, so a retry adds nothing.
    private static async Task<IResult> SetQuantityAsync(string user, string product, CartEntry entry, Carts carts)
    {
        if (entry.Quantity is < 0 or > Line.MaxQuantity)
        {
            return Problems.Invalid($"The quantity must be from 0 to {Line.MaxQuantity}.");
        }

        await carts.SetAsync(user, new Line(product, entry.Quantity));
        return Results.NoContent();
    }
}

internal sealed record Profile(string Name, string Country);

internal sealed record CartEntry(int Quantity);

internal sealed class UserTable(IAmazonDynamoDB client) : JsonTable<User>(client, "users");
