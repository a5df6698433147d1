using Quorate.Doors.Seeding;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Dashboard;

namespace Quorate.Kafka.Door.Seeding;

/// <summary>Lends a Kafka client to the steps of a seed.</summary>
internal static class SeedClient
{
    public static Task ChangeAsync(this SeedLink link, Func<KafkaClient, Task> change) => link.AskAsync(async client =>
    {
        await change(client).ConfigureAwait(false);
        return true;
    });

    public static Task<T> AskAsync<T>(this SeedLink link, Func<KafkaClient, Task<T>> ask) =>
        link.UseAsync(async connection =>
        {
            try
            {
                var client = new DoorClient(connection);
                return await client.TryLoginAsync(login: null, link.Stop).ConfigureAwait(false)
                    ? await ask(client).ConfigureAwait(false)
                    : throw SeedLink.Denied();
            }
            catch (StreamException e)
            {
                throw KafkaClient.IsRetriable(e.Error)
                    ? new IOException(e.Message, e)
                    : new SeedException(e.Message, e);
            }
        });
}
