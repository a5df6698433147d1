// A trip is booked as a whole or not at all. Kill the program while it works, start it again, and it goes on where it was.
//   dotnet run --project samples/Workflow -- http://127.0.0.1:2379 trip-1 Lisbon
//   dotnet run --project samples/Workflow -- http://127.0.0.1:2379 trip-2 Atlantis
using Quorate.Client;
using Quorate.Workflows;

using var client = new QuorateClient(args[0].Split(','));
Workflow<Trip> booking = new Workflow<Trip>("booking")
    .Step("hotel", BookHotelAsync, CancelHotelAsync)
    .Step("flight", BookFlightAsync, CancelFlightAsync);

var engine = new WorkflowEngine(client, booking);
using var stop = new CancellationTokenSource();
Task running = engine.RunAsync(stop.Token);

await engine.StartAsync(booking, args[1], new Trip(args[2]));
WorkflowRun<Trip> run = await engine.WaitAsync(booking, args[1]);
Console.WriteLine($"{run.Status}: {run.State}");

await stop.CancelAsync();
await running;

static async Task<Trip> BookHotelAsync(Trip trip, StepContext step)
{
    await Task.Delay(1000, step.Stop); // Call the hotel here, with step.Key as the idempotency key.
    Console.WriteLine($"hotel in {trip.To} booked, key {step.Key}");
    return trip with { Hotel = "room 17" };
}

static Task<Trip> CancelHotelAsync(Trip trip, StepContext step)
{
    Console.WriteLine($"hotel cancelled: {step.ActionKey}");
    return Task.FromResult(trip with { Hotel = null });
}

static Task<Trip> BookFlightAsync(Trip trip, StepContext step)
{
    if (trip.To == "Atlantis") { throw new RunAbortedException("nobody flies there"); }
    Console.WriteLine($"flight to {trip.To} booked, key {step.Key}");
    return Task.FromResult(trip with { Flight = "QR 4" });
}

static Task<Trip> CancelFlightAsync(Trip trip, StepContext step)
{
    Console.WriteLine($"flight cancelled, if it was booked: {step.ActionKey}");
    return Task.FromResult(trip with { Flight = null });
}

/// <summary>The state that each step passes to the next.</summary>
internal sealed record Trip(string To, string? Hotel = null, string? Flight = null);
