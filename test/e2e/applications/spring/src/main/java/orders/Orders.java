package orders;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** A service that knows nothing of cairn. It answers with its version and its settings. */
@SpringBootApplication(proxyBeanMethods = false)
@EnableConfigurationProperties(Orders.Database.class)
@RestController
public final class Orders {
  /** Spring binds the variables DB_HOST and DB_PASSWORD to it. */
  @ConfigurationProperties("db")
  record Database(String host, String password) {
    Database {
      if (!host.endsWith(".internal")) {
        throw new IllegalArgumentException("unknown database: " + host);
      }
    }
  }

  private final String answer;
  private final String stage;

  Orders(Database db, @Value("${orders.stage}") String stage)
      throws IOException, InterruptedException {
    if (Files.exists(Path.of("../slow"))) {
      Thread.sleep(Duration.ofSeconds(40));
    }
    var version = Files.readString(Path.of("version")).strip();
    this.answer = String.join(" ", version, db.host(), db.password());
    this.stage = stage;
  }

  @GetMapping("/")
  String order() throws InterruptedException {
    Thread.sleep(Duration.ofMillis(100)); // so that calls are under way at each stop
    return answer;
  }

  @GetMapping("/stage")
  String stage() {
    return stage;
  }

  static void main(String[] args) {
    SpringApplication.run(Orders.class, args);
  }
}
